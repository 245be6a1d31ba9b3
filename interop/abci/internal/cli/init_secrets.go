package cli

import (
	"path/filepath"

	"github.com/synodkit/synod/internal/secrets"
)

// hideSecrets keeps the secrets of each new node out of Git. The program of a Cosmos SDK chain writes most of them,
// so their rules follow once the nodes are whole. A failure before that removes the nodes.
func (o initOptions) hideSecrets() error {
	for i := range o.nodes() {
		for _, name := range []string{keyFile, "config/node_key.json", "keyring-test", accountFile} {
			if err := secrets.HideFromGit(filepath.Join(o.nodeHome(i), name)); err != nil {
				return err
			}
		}
	}
	return nil
}
