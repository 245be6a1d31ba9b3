package algorand

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// A replica that has restarted knows only its last state, and must reach the same verdict as the others.
func TestBlockMayCommitOnlyToItsParentsState(t *testing.T) {
	for lag, state := range map[uint8]chain.Hash{1: chain.HashOf(nil), 2: {}} { // after block 1, and before it
		p := newPlayer(1)
		require.NoError(t, ruletest.RunSolo(p.family(), ruletest.Config(p.epoch(0)), func(s *ruletest.Solo) {
			p.Solo = s
			first, body := p.block(0, "x")
			p.learn(first.Value, body, p.bundleOf(0, cert, first.Value)...)
			p.seeds, p.parent = p.seeds.after(first.Value), first.Value.Body
			p.Wait(time.Second)

			body = wire.NewStandard(chain.Hash{}, "", nil).EncodeBody(wire.Body{Height: 2, Parent: p.parent, StateLag: lag, State: state})
			second := p.proposeNew(p.epoch(1), p.seeds.tickets(), p.at(0, propose), chain.HashOf(body))
			p.hear(p.bundleOf(0, soft, second.Value)...)
			p.Offer(body)
			require.Equal(t, lag == 1, p.voted(0, cert, second.Value), "lag %d", lag)
		}))
	}
}
