package views

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"

	v1 "github.com/synodkit/synod/cmd/synod/starter/internal/ledger/v1"
)

// Owned lists the names of one account.
const Owned kvledger.View[OwnedArgs, OwnedPage] = "owned"

// OwnedArgs asks for one page.
type OwnedArgs struct {
	Owner sign.PublicKey
	From  string `cbor:",omitempty"` // the Next of the page before
}

// OwnedPage holds names in their order. It may be empty although further pages follow.
type OwnedPage struct {
	Names []string
	Next  string // empty on the last page
}

// visitsMax keeps one call within its budget, however many names the chain has.
const visitsMax = 1000

func owned(c *kvledger.Context, args OwnedArgs) (page OwnedPage, _ error) {
	visits := 0
	for name, owner := range v1.Names.From(c, args.From) {
		if visits == visitsMax {
			page.Next = name
			break
		}
		visits++
		if owner == args.Owner {
			page.Names = append(page.Names, name)
		}
	}
	return page, nil
}
