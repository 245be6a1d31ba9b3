package cli

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/home"
)

// savedName returns the name of a deployment file in a backup.
func savedName(name string) string {
	// Compose finds its file by name, and one from v0.9.0 or before would mount the backup into the live containers.
	if name == Compose+".yaml" {
		return name + ".saved"
	}
	return name
}

// saveDeployments copies the deployment files of a network, which no command writes again. A failure is only a
// warning, since the keys and the stores matter more.
func (o backupOptions) saveDeployments(to string) {
	d, _ := readDeployment(o.home) // a file with a mistake is saved too
	d.warnIfMoved(o.warn)
	for _, name := range append(projectFiles(o.home), Compose+".yaml", Kubernetes+".yaml") {
		text, err := os.ReadFile(filepath.Join(o.home, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = writePrivate(filepath.Join(to, savedName(name)), text)
		}
		if err != nil {
			o.warn("this backup lacks %s: %v", name, err)
		}
	}
}

// nodesWithoutFolder returns the names of the nodes that have left a network's directory, as for a named volume
// or another machine. It knows them from the deployment file and the genesis.
func nodesWithoutFolder(dir string, g chain.Genesis) []string {
	var present, expected, validators []string
	folders, _ := home.NodeDirs(dir) // the backup reports the errors of these two calls
	for _, folder := range folders {
		c, _ := home.ReadConfig(folder)
		present = append(present, filepath.Base(folder), c.Name)
	}
	if d, _ := readDeployment(dir); d != nil { // a mistake in that file must not prevent a backup
		expected = slices.Collect(maps.Keys(d.ports))
	}
	for i := range g.Keys {
		validators = append(validators, home.NodeName(i))
	}
	isPresent := func(name string) bool { return slices.Contains(present, name) }
	if slices.ContainsFunc(validators, isPresent) { // a wallet or a signer's directory has never held any
		expected = append(expected, validators...)
	}
	slices.Sort(expected)
	return slices.DeleteFunc(slices.Compact(expected), isPresent)
}
