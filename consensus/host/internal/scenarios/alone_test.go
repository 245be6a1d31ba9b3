package scenarios_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
)

// The rounds of this table pass by the clock while it is idle, and each is shorter than a write.
func TestSingleVoterGetsWorkWhileIdleRoundsPass(t *testing.T) {
	const round = 10 * time.Millisecond
	for name, reports := range map[string][]bool{"always idle": {true}, "each round begins busy": {false, true}} {
		woken := false
		family := toyFamily(host.Traits{},
			toyOn("work", func(*rule.Tx, *toy, host.Work) { woken = true }),
			rule.Upon("next round", func(tx *rule.Tx, p *toy) bool {
				return tx.Given("due", p.count.Get(tx) == 0 || p.timer.Expired(tx))
			}, func(tx *rule.Tx, p *toy) {
				next := p.count.Get(tx) + 1
				p.count.Set(tx, next)
				p.timer.Arm(tx, round)
				p.votes.Say(tx, next, toyBlock{Height: next})
				for _, idle := range reports {
					tx.Early(rule.Host, host.Entered{View: host.View{Round: next}, Idle: idle})
				}
			}))
		withToys(t, family, func(n *toyNet) {
			x := n.nodes[0]
			x.disk = simdisk.New(simdisk.Config{SyncTime: 2 * round})
			x.config.Members, x.config.Empty = toyMembers(1), -1
			x.config.Work = func(*stm.Tx) bool { return true }
			n.start(0)
			n.sleep(50 * round)
			n.True(woken, name)
		})
	}
}
