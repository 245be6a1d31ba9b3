package gasper

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

func TestShortAdoptionWaitsFromItsArrival(t *testing.T) {
	const held, arrival = "pppppp", 31
	for name, x := range map[string]struct {
		adopted                 string
		restarted, voted, waits bool
	}{
		"two are missing":            {adopted: "pppp"},
		"three are missing":          {adopted: "ppp", waits: true},
		"a long rival":               {adopted: "ppxxxx", waits: true},
		"after a restart":            {adopted: "ppp", restarted: true, waits: true},
		"after a vote and a restart": {adopted: "ppp", restarted: true, voted: true},
	} {
		c := successors(held)
		if !x.restarted {
			c.setup.Notes = map[string]string{headNote: string(modelBodies(held)[len(held)-1][:])}
		}
		playOn(t, c, func(m *member) {
			adopting := m.adopt(m.slotsOf(1, 30)[0], successors(x.adopted).ownAdoption())
			if x.voted {
				m.receive(query(func(tx *rule.Tx, s *state) { s.lastVoted.Set(tx, adopting.Root) }))
			}
			m.tick(arrival)
			m.blocks(adopting)
			m.tick(arrival + 2) // a third of the weight takes two proposers
			assert.Equal(t, x.waits, len(sent[host.Prefer](m)) == 0, name)
			m.tick(arrival + m.bindingSlots() + m.slots)
			assert.NotEmpty(t, sent[host.Prefer](m), "%s: it stays valid", name)
		}, "adopt")
	}
}

func TestPaddedBlockIsNotAdmitted(t *testing.T) {
	c := newRules(chainOf(Config{}, 100))
	admit := func(f form, size int) error {
		b := block{Slot: 1, Attestations: strings.Repeat(string(rune(f)), size)}
		return c.admitBlock(c.setup, rule.Fact[uint64, block]{Author: proposer(c.setup, 1), Slot: 1, Value: b, Proof: make([]byte, 64)})
	}
	require.NoError(t, admit(formPayload, listBytes+200*(includedBytes+64)))
	require.ErrorIs(t, admit(formPayload, 31<<10), host.ErrNotYet)
	require.NoError(t, admit(formAdoption, adoptionBytesMax))
	c.setup.LastProof = string(c.codec.Append(nil, proof{Block: block{Slot: 1}}))
	require.ErrorIs(t, admit(formAdoption, adoptionBytesMax), host.ErrNotYet)
}

// Just over half of the weight attests, and every slot has a block. The time until finality returns
// grows with the square root of InactivityPenaltyQuotient, but the number of blocks stays bounded.
func TestPaceOfTheLeak(t *testing.T) {
	for quotient, want := range map[uint64]time.Duration{1 << 16: 20 * time.Minute, 1 << 20: 80 * time.Minute, 1 << 32: 85 * time.Hour} {
		c := chainOf(Config{InactivityPenaltyQuotient: quotient}, 2, 101, 99)
		var s beaconState
		var blocks uint64
		s.Previous.Attesters = memberSet("").with(0)
		for ; !c.justifies(s.Leak, s.Previous.Attesters) && s.Previous.Target.Epoch < 1<<17; s.Previous.Target.Epoch++ {
			if c.worthRecording(blocks, beaconState{}, s) {
				s.Leak = c.processInactivity(s, false)
				blocks++
			}
		}
		require.InEpsilon(t, want.Seconds(), s.Previous.Target.Epoch*c.slots, 0.05, "quotient %d", quotient)
	}
}

func TestLeakInRareStepsRestoresFinality(t *testing.T) {
	p := newProtocol(Config{SlotsPerEpoch: 2, InactivityPenaltyQuotient: 1 << 14})
	p.stride = 16
	c := assure.Cluster{Protocol: p.family(), Members: 2, Configure: func(_ int, c *host.Config) {
		c.Members[0].Weight = 6
		c.Members[1].Weight = 4
	}}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error {
		assert.NoError(t, errors.Join(n.Stop(ctx, 1), env.Sleep(ctx, 150*time.Second)))
		s, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { return n.Replica(tx, 0).Status(tx) })
		assert.Zero(t, s.Height)
		assert.Contains(t, s.Warning, "leaked")
		return errors.Join(err, env.Sleep(ctx, 100*time.Second), n.Reach(ctx, 1, 0))
	})
}

func TestSmallLeakIsNotShownAsZero(t *testing.T) {
	c := chainOf(Config{}, 2, 101, 99)
	require.Contains(t, c.leakWarning(leak{Penalties: []penalty{{}, {Lost: 1}}}), "up to 0.1%")
}
