//go:build wide

package scenarios

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/snowman"
)

// The second validator gets the first one's proposals when they are an hour old.
func TestChainResumesWithStaleProposals(t *testing.T) {
	for _, p := range []host.Protocol{jolteon.Protocol(), snowman.Protocol(), mysticeti.Protocol()} {
		simulate(t, func(w *world) {
			nodes := w.newChain(2, 0)
			first, second := nodes[0], nodes[1]
			second.config.Dial = []string{first.name}
			for _, n := range nodes {
				n.engine = hostedEngine(p)
				w.NoError(n.start())
			}
			first.reach(3)
			second.stop()
			first.submit("note", 3)
			w.sleep(10 * time.Second)
			height := first.height()
			first.stop()
			w.sleep(time.Hour)
			w.NoError(first.start())
			w.NoError(second.start())
			second.reach(height + 3)
		})
	}
}
