package show

import (
	"context"

	"github.com/synodkit/synod/internal/seam"
)

// The simulator's packages begin their notes with these words, and package story reads them.
const (
	Operation = "operation "                   // then a number, and "of client 1 asks ..." or "gets ..."
	Finding   = "not linearizable: "           // then a line of the explanation
	Request   = "request "                     // then a number, and "for n1 begins" or "returns"
	Write     = "stores "                      // then keys and values
	Disk      = "the disk "                    // then a fault
	Clock     = "the clock of "                // then a machine, a colon, and how wrong the clock is
	Lose      = "loses the next message from " // then "n0 to n1"
	Failed    = "the campaign has failed"
	Ended     = "the campaign stops its nodes"
)

// Recording reports whether the run of ctx keeps notes. Ask before the work of writing one.
func Recording(ctx context.Context) bool {
	w := seam.From(ctx)
	return w != nil && w.Recording()
}
