package ledger

import (
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// Claim asks for a name.
type Claim struct {
	Name string `help:"a name that nobody owns yet"`
}

// Names holds the owner of each name.
const Names kvledger.Table[string, sign.PublicKey] = "names"

const nameBytesMax = 64

func claim(c *kvledger.Context, x Claim) error {
	if len(x.Name) == 0 || len(x.Name) > nameBytesMax {
		return kvledger.Refusal(fmt.Sprintf("the name has %d bytes, want 1 to %d", len(x.Name), nameBytesMax))
	}
	if _, taken := Names.Get(c, x.Name); taken {
		return kvledger.Refusal("the name is taken")
	}
	Names.Set(c, x.Name, c.Sender)
	c.Emit("claim", x.Name)
	return nil
}
