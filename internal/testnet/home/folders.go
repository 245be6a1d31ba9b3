package home

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// IsNode reports whether dir is the folder of one node.
func IsNode(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, ConfigFile))
	return err == nil
}

// IsNodeName reports whether [NodeName] returns name for some node.
func IsNodeName(name string) bool {
	i, err := strconv.Atoi(strings.TrimPrefix(name, "node"))
	return err == nil && i >= 0 && name == NodeName(i)
}

// NodeDirs returns the folders of the nodes below a network's directory, in order, without copies.
func NodeDirs(dir string) ([]string, error) {
	nodes, _, err := Folders(dir)
	return nodes, err
}

// Copy is a folder, such as a backup, that duplicates the folder of a node.
type Copy struct{ Dir, Of string }

// Folders returns the folders of the nodes below a network's directory, in order, and their copies.
// Of folders that share a node's name or a key, the one that is named after the node is the
// original. If none is, all count as nodes. A folder nodeN with keys of its own is always a node.
func Folders(dir string) (nodes []string, copies []Copy, err error) {
	entries, err := os.ReadDir(dir)
	var all []nodeFolder
	for _, e := range entries {
		// Another program's folder may hold a config.json too.
		if path := filepath.Join(dir, e.Name()); IsNode(path) && (IsNodeName(e.Name()) || Exists(path)) {
			c, _ := ReadConfig(path) // reported when the node is used
			all = append(all, nodeFolder{path, c})
		}
	}
	slices.SortStableFunc(all, func(a, b nodeFolder) int { return len(a.dir) - len(b.dir) })
	for _, f := range all {
		original := slices.IndexFunc(all, func(o nodeFolder) bool {
			sameName := o.config.Name == f.config.Name && !IsNodeName(filepath.Base(f.dir))
			return o.rank() > f.rank() && (sameName || o.config.sharesKey(f.config))
		})
		if original >= 0 {
			copies = append(copies, Copy{f.dir, all[original].dir})
		} else {
			nodes = append(nodes, f.dir)
		}
	}
	return nodes, copies, err
}

type nodeFolder struct {
	dir    string
	config NodeConfig
}

// rank is higher for a folder whose name is better evidence that it is the original.
func (f nodeFolder) rank() int {
	switch name := filepath.Base(f.dir); {
	case name != f.config.Name:
		return 0
	case !IsNodeName(name):
		return 1
	}
	return 2
}

func (c NodeConfig) sharesKey(other NodeConfig) bool {
	return c.Leader != "" && c.Leader == other.Leader || c.PeerID != "" && c.PeerID == other.PeerID
}
