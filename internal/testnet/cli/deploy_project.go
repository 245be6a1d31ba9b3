package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A Compose file mounts the nodes' folders by absolute paths, so a copy that runs under another project name would
// write to the live stores. Each service therefore needs the project file: an empty file in the network's directory,
// whose name ends with that of the project. Under another name the file is missing, and no container starts.
//
// A service binds the file, which the engine checks at each start of the container. It also names the file as its
// env_file, which Compose checks itself, because Docker Desktop on Windows creates the missing source of a bind.
const (
	projectPrefix   = "project-"
	projectVariable = "COMPOSE_PROJECT_NAME" // Compose sets it to the name in use, wherever that comes from
)

// projectSource returns the path by which a Compose file finds the project file in dir.
func projectSource(dir string) string {
	return filepath.Join(escapeVariables(dir), projectPrefix+"${"+projectVariable+"}")
}

// boundProjectFile returns the path by which a service binds its project file, or "".
func boundProjectFile(volumes []composeVolume) string {
	for _, v := range volumes {
		if v.Target == "/project" && strings.Contains(v.Source, projectVariable) {
			return v.Source
		}
	}
	return ""
}

// projectFiles returns the names of the project files in dir. The Compose file need not say which of them is in use,
// since a flag or the environment can name the project.
func projectFiles(dir string) (names []string) {
	pattern := regexp.MustCompile("^" + projectPrefix + "[a-z0-9][-_a-z0-9]*$") // the names that Compose accepts
	entries, _ := os.ReadDir(dir)                                               // the backup has read it
	for _, e := range entries {
		if !e.IsDir() && pattern.MatchString(e.Name()) {
			names = append(names, e.Name())
		}
	}
	return names
}
