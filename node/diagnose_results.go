package node

import (
	"fmt"

	"github.com/synodkit/synod/node/health"
)

// blameResults explains a stall by an undecided block whose root this node has refused. The stall's
// own cause stays in the text, since one faulty proposer can make such a block too.
func (d *diagnoser) blameResults(stall health.Condition, now diagnosis) health.Condition {
	differing := d.view.exec.Differing()
	if differing == nil || differing.Height <= now.progress.BlockNo {
		return stall
	}
	stall.Cause = fmt.Sprintf("this node refuses another's results: %v; %s", differing, stall.Cause)
	stall.Remedy = "check that the validators run, and with one release; if they do, the application is not deterministic and needs a repaired release"
	return stall
}
