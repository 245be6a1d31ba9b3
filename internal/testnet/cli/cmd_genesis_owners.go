package cli

import (
	"cmp"
	"fmt"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

// warnOfOwners warns of a genesis whose voting keys own their validators. dataFile is the --genesis-data, or "".
func warnOfOwners(p *program, owners folder.Owners, dataFile string) {
	ownThemselves := 0
	for key, owner := range owners {
		if key == owner {
			ownThemselves++
		}
	}
	if ownThemselves == 0 {
		return
	}
	const risk = "so a thief of such a key can take the stake"
	if dataFile == "" {
		p.warn("without --genesis-data, the voting keys own their validators, %s: give a file that names the holders and the owners", risk)
		return
	}
	p.warn("%s: the voting key owns its validator in %d of %d cases, %s: name other owners in that file", dataFile, ownThemselves, len(owners), risk)
}

// informOfOwner names the owner of a node's validator, which the coordinator has chosen and only an upgrade can change.
// It writes to standard error, since scripts read the output.
func informOfOwner(p *program, owners folder.Owners, n home.Node) {
	if n.Keys.Leader.IsZero() { // a sentry
		return
	}
	key := n.Keys.Leader.Public()
	owner, known := owners[key]
	if !known {
		return
	}
	address := p.app.Address(owner)
	address = cmp.Or(p.app.ChecksumAddress(address), address)
	if owner == key {
		address = "its own voting key, " + address
	}
	inform(p, fmt.Sprintf("The owner of %s is %s", n.Config.Name, address))
}
