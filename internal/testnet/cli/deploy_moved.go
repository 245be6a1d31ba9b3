package cli

import (
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/synodkit/synod/internal/testnet/up"
)

// composeVolume is an entry of a service's volumes.
type composeVolume struct{ Source, Target string }

// UnmarshalYAML reads the long syntax, which init writes. An entry in the short one stays empty.
func (v *composeVolume) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind != yaml.MappingNode {
		return nil
	}
	return n.Decode((*struct{ Source, Target string })(v))
}

// mountedDir returns the directory of the folder that a node's service mounts by an absolute path, or "".
func mountedDir(volumes []composeVolume, node string) string {
	for _, v := range volumes {
		if v.Target == "/node" && filepath.IsAbs(v.Source) && filepath.Base(v.Source) == node {
			return filepath.Dir(strings.ReplaceAll(v.Source, "$$", "$"))
		}
	}
	return ""
}

// warnIfMoved gives the remedy for a Compose file that mounts the folders of another directory. d may be nil.
func (d *deployment) warnIfMoved(warn func(format string, args ...any)) {
	if d == nil || d.mounted == "" {
		return
	}
	dir := up.Absolute(filepath.Dir(d.path))
	here, _ := os.Stat(dir) // the file was read from there
	there, err := os.Stat(d.mounted)
	if err == nil && os.SameFile(here, there) { // the paths may differ by a symbolic link
		return
	}
	warn("%s mounts the nodes' folders in %s, and not those beside it: if the network has moved, replace that path in the file with %s",
		d.path, d.mounted, dir)
}
