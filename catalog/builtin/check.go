package builtin

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
)

// entryOf returns the entry of a protocol of the host. The real check would link the model checker into
// every node. The entry's Check fails instead of being nil, or a loop that skips the entries without a
// Check would pass and verify nothing.
func entryOf(p host.Protocol, summary string) catalog.Entry {
	return catalog.Of(p, summary, func(context.Context, io.Writer, host.CheckOptions) error {
		name, _ := p.Describe()
		return fmt.Errorf("%w: package builtin does not link the check of %s: call assure.Of(Spec()).Check with the Spec of "+
			"the protocol's package, or Suite().Check of consensus/raft/assure or consensus/tendermint/assure", errors.ErrUnsupported, name)
	})
}
