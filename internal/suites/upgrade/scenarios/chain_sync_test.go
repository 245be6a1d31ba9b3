//go:build wide

package scenarios

import (
	"testing"
	"time"
)

func TestNewNodeDoesNotWaitForAnAbsentLeader(t *testing.T) {
	simulate(t, func(w *world) {
		nodes := w.newChain(3, 1)
		nodes[1].config.Dial = []string{"node0", "node2"}
		nodes[3].config.Dial = []string{"node0", "node1", "node2"}
		w.NoError(nodes[0].start())
		w.NoError(nodes[1].start())
		nodes[0].reach(20)
		w.NoError(nodes[3].start())
		w.sleep(2 * time.Second)
		w.GreaterOrEqual(int(nodes[3].height()), 20)
	})
}

func TestNodeFollowsAMinorityThroughAPeerThatItHasNotChosen(t *testing.T) {
	simulate(t, func(w *world) {
		nodes := w.newChain(2, 2)
		nodes[2].config.Dial = []string{"node0", "node3"}
		nodes[3].config.Dial = []string{"node1"}
		w.NoError(nodes[0].start())
		w.NoError(nodes[2].start())
		nodes[2].reach(12)
		w.NoError(nodes[3].start())
		nodes[3].reach(30)
	})
}
