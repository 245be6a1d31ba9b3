package up

import (
	"cmp"
	"context"
	"fmt"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/node"
)

// failedAttachments names each node whose attachment has panicked during the run, or still has its warning.
// An earlier error passes, since the faults of a run may cause it.
func failedAttachments(reports []report) (reasons []string) {
	for _, r := range reports {
		if cause := cmp.Or(r.attachment.Panic, r.attachment.Failure); cause != "" {
			reasons = append(reasons, r.name+": "+cause)
		}
	}
	return reasons
}

// showPanic prints the stack of an attachment's panic. A simulated node has no log that would.
func (r *run) showPanic(_ context.Context, e node.PeerEvent) {
	if app.AttachmentPanicked(e) {
		fmt.Fprintln(r.out, e.Err)
	}
}
