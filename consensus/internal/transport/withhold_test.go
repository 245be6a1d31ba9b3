package transport

import (
	"testing"
	"time"

	"github.com/synodkit/synod/stm"
)

// withholder is a replica that passes on no fact, not even in a repair.
type withholder struct{ Gossip }

func (withholder) Feed(*stm.Tx, uint64) ([]Fact, uint64) { return nil, 0 }
func (withholder) Current(*stm.Tx) []Fact                { return nil }

// besieged links nodes 0 and 1 through the correct nodes 2 and 3 in a row. Twenty others withhold
// everything, and offer nodes 1 and 3 a path that is at least as short.
func besieged(members int) plan {
	linked := func(i, j int) bool {
		if j > 3 {
			return i <= 1 || i == 3
		}
		return j-i == 2 || i == 2
	}
	return plan{nodes: 24, members: members, linked: linked, tune: func(c *Config) {
		gossipOnly(c)
		if c.Self > idOf(3) {
			c.Gossip = withholder{c.Gossip}
		}
	}}
}

func hasCurrentFact(tx *stm.Tx, f *fake) bool { return len(f.Current(tx)) > 0 }

func TestPublicPeersThatWithholdDelayNoVote(t *testing.T) {
	simulate(t, besieged(2), func(w *world) {
		w.vote(0)
		w.within(3*latency, w.nodes[1:2], hasCurrentFact)
	})
}

func TestManyMembersThatWithholdDelayAVoteBriefly(t *testing.T) {
	simulate(t, besieged(24), func(w *world) {
		for height := range uint64(2) {
			w.do(func(tx *stm.Tx) {
				for _, f := range w.nodes {
					f.decisions.Set(tx, height+1)
				}
			})
			w.voteAfresh(0)
			w.within(8*time.Second, w.nodes[1:2], hasCurrentFact)
			w.sleep(time.Second)
			w.voteAfresh(0)
			w.within(3*latency, w.nodes[1:2], hasCurrentFact)
			w.sleep(widenFor)
		}
	})
}
