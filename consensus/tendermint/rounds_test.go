package tendermint

import (
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
)

// The validator proposes in round rigSelf, so its proposal shows that the round before has ended.
func TestOnlyARoundWithoutAProposalEndsEarly(t *testing.T) {
	const timeout, round = time.Minute, rigSelf - 1
	for name, c := range map[string]struct {
		proposal   []byte
		second     []byte // what validator 1 prevotes
		precommits []int
		endsEarly  bool
	}{
		"absent proposer":      {nil, nil, []int{0, 1}, true},
		"too few precommits":   {nil, nil, []int{0}, false},
		"refused proposal":     {Block{Height: 1, Prev: Value{1}}.Bytes(), nil, []int{0, 1}, false},
		"a lock may be hidden": {nil, rigBlock(1), []int{0, 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				pace := consensus.Pacemaker{First: timeout}
				r.config.Pace = pace
				sent := func(k Kind) bool {
					return slices.ContainsFunc(r.own(), func(raw []byte) bool { return decodeContent(raw).Kind == k })
				}
				r.start()
				if c.proposal != nil {
					r.receive(rigMessages(Proposal, 1, round, c.proposal, round)...)
				}
				r.receive(rigMessages(Prevote, 1, round, nil, 0)...)
				r.receive(rigMessages(Prevote, 1, round, c.second, 1)...)
				for !sent(Precommit) {
					r.sleep(timeout / 4)
				}
				r.receive(rigMessages(Precommit, 1, round, nil, c.precommits...)...)
				r.sleep(time.Second)
				r.Equal(c.endsEarly, sent(Proposal))
				r.sleep(2 * timeout)
				r.Equal(len(c.precommits) > 1, sent(Proposal))
			})
		})
	}
}
