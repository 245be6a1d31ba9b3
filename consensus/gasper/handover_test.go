package gasper

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// successors returns four members after a handover in slot 1, whose checkpoint is the body "pp".
func successors(held string) beaconChain {
	c := newRules(shortEpochs())
	return newChain(c.protocol, c.withHandover(c.setup, modelBodies(held), 0))
}

func newRules(c beaconChain) beaconChain {
	c.setup.Version = 1
	return c
}

func (c beaconChain) adopt(slot uint64, a adoption) *entry {
	return new(c.adopting(c.genesis(), slot, a, c.inheritedState(a.Handover)))
}

func TestAdoptionsAreChecked(t *testing.T) {
	c := successors("ppp")
	for name, x := range map[string]struct {
		slot  uint64
		edit  func(*adoption)
		valid bool
	}{
		"all that is held":          {2, func(*adoption) {}, true},
		"up to the checkpoint":      {2, func(a *adoption) { a.Bodies = a.Bodies[:2] }, true},
		"less":                      {33, func(a *adoption) { a.Bodies = a.Bodies[:1] }, false},
		"nothing, when it is lost":  {34, func(a *adoption) { a.Bodies = nil }, true},
		"a rival of the checkpoint": {2, func(a *adoption) { a.Bodies = modelBodies("pxx") }, false},
		"too much":                  {2, func(a *adoption) { a.Bodies = slices.Repeat(a.Bodies, 342) }, false},
		"before the handover":       {2, func(a *adoption) { a.Signed = 3 }, false},
		"half of the signers":       {2, func(a *adoption) { a.Signatures = a.Signatures[1:] }, false},
		"a signer twice":            {2, func(a *adoption) { a.Signatures = append(a.Signatures, a.Signatures[0]) }, false},
		"an unknown signer":         {2, func(a *adoption) { a.Signatures = append(a.Signatures, signature{Member: 4}) }, false},
	} {
		a := c.ownAdoption()
		x.edit(&a)
		assert.Equal(t, x.valid, c.examine(c.genesis(), c.adopt(x.slot, a).block, never).Status != invalid, name)
	}
	pardon := c.adopting(c.genesis(), 2, c.ownAdoption(), c.genesis().State)
	assert.Equal(t, invalid, c.examine(c.genesis(), pardon.block, never).Status, "without the penalties")
	assert.Equal(t, invalid, c.examine(c.genesis(), c.extend(c.genesis(), 2, 'a').block, never).Status, "no adoption")
	assert.Equal(t, invalid, shortEpochs().examine(c.genesis(), c.adopt(2, c.ownAdoption()).block, never).Status, "no handover")
}

func TestPenaltiesFollowTheKey(t *testing.T) {
	c := successors("")
	half := penalty{Score: 7, Lost: c.stake(2) / 2}
	var err error
	c.setup.Members, err = consensus.NewSet(consensus.Member{ID: assure.ID(2), Weight: 3}, consensus.Member{ID: assure.ID(5), Weight: 1})
	require.NoError(t, err)
	require.Equal(t, []penalty{{7, c.stake(0) / 2}, {}}, c.inheritedState(handover{Penalties: []penalty{{}, half, half, {}}}).Leak.Penalties)
}

func TestLargestAdoptionsFitAFact(t *testing.T) {
	for _, n := range []int{1, 590, 1024} {
		c := chainOf(Config{}, n)
		a := adoption{
			Handover: handover{Penalties: make([]penalty, n)}, Bodies: make([]chain.Hash, c.payloadLimit(c.setup.Members)),
			Signatures: slices.Repeat([]signature{{Bytes: make([]byte, 64)}}, n/2+1),
		}
		require.Less(t, len(c.codec.Append(nil, a)), 63<<10)
		require.Equal(t, n <= 590, len(a.Bodies) == payloadsMax)
	}
}

func TestMemberWithoutTheBodies(t *testing.T) {
	playOn(t, successors("p"), func(m *member) {
		for slot := range uint64(60) {
			m.tick(slot + 1)
		}
		own := sent[rule.Fact[uint64, block]](m)
		assert.Greater(t, own[0].Slot, 1+m.bindingSlots(), "it waits for a member that has them")
		m.blocks(m.adopt(m.slotsOf(1, 30)[0], successors("ppp").ownAdoption()))
		bodies := modelBodies("ppp")
		assert.Equal(t, []host.Validate{{Token: 1, Height: 2, Body: bodies[1], Parent: bodies[0]}, {Token: 2, Height: 3, Body: bodies[2], Parent: bodies[1]}},
			sent[host.Validate](m), "it fetches what it lacks")
	})
}

// A plain certificate for a payload after a change would mislead a light client.
func TestVersionZeroChangeTakesOnlyPlaceholders(t *testing.T) {
	old, c := shortEpochs(), newRules(shortEpochs())
	change := c.accept(c.genesis(), c.examine(c.genesis(), old.extend(c.genesis(), 1, 'a').block, never), host.HeldBody{Height: 1, Ends: true})
	child := c.examine(&change, c.extend(&change, 2, 'a').block, never)
	require.NotEqual(t, invalid, c.accept(&change, child, host.HeldBody{Placeholder: true}).Status)
	require.Equal(t, invalid, c.accept(&change, child, host.HeldBody{}).Status)
	require.False(t, c.mayFollow(&change, formPayload))
	require.False(t, c.mayFollow(c.extend(c.genesis(), 1, 'a'), formOriginal))
}

func TestLimitsCountBytes(t *testing.T) {
	for size, want := range map[int]int{100: payloadEpochs, largeBytes / 4: 4 * fullEpochs, 8 * largeBytes: fullEpochs} {
		playOn(t, newRules(shortEpochs()), func(m *member) {
			m.bodyBytes = size
			m.tick(382)
			head := m.genesis()
			for slot := uint64(1); int(head.Height) < want+5; slot++ {
				if proposer(m.setup, slot) != 0 {
					head = m.extend(head, slot, 'a')
					m.blocks(head)
				}
			}
			assert.Equal(t, want, m.validated('a'), "a chain of bodies of %d bytes", size)
		}, "attest")
	}
	for size, want := range map[int]int{largeBytes / 2: 80, largeBytes: 60} {
		playOn(t, newRules(shortEpochs()), func(m *member) {
			m.bodyBytes = size
			m.tick(382)
			m.flood()
			assert.Equal(t, want, m.validated('x', 'y'), "a flood of bodies of %d bytes", size)
		}, "attest")
	}
}

// replacing makes members 2 and 3 the only ones after height 3. A payload begins with its height.
type replacing struct {
	consensus.App
	applied *uint64
}

func (a replacing) PrepareOn(ctx context.Context, pending [][]byte, bytes int) ([]byte, error) {
	payload, err := a.Prepare(ctx, 0, bytes)
	return append([]byte{byte(*a.applied) + byte(len(pending)) + 1}, payload...), err
}

func (replacing) ValidateOn(context.Context, [][]byte, []byte) error { return nil }
func (replacing) EndsEpoch(payload []byte) bool                      { return payload[0] == 3 }

func (a replacing) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	out, err := a.App.Apply(ctx, d)
	*a.applied = d.Height
	if a.EndsEpoch(d.Payload) {
		out.Members = []consensus.Member{{ID: assure.ID(2), Weight: 1}, {ID: assure.ID(3), Weight: 1}}
	}
	return out, err
}

func TestHandoverToOtherKeys(t *testing.T) {
	var forged []bool
	p := withRule(Config{}, rule.On("forge", func(*rule.Tx, *state, host.Applied) bool { return true }, func(_ *rule.Tx, s *state, m host.Applied) {
		if s.inherited != nil && m.Restored {
			a, lower, leaked := s.ownAdoption(), s.ownAdoption(), s.ownAdoption()
			lower.Handover.Height, leaked.Handover.Penalties = 0, []penalty{{Lost: 1}}
			forged = []bool{!s.certified(a), !s.certified(lower), !s.certified(leaked)}
		}
	}).Keep())
	var verify consensus.Verifier
	var decision []byte
	c := assure.Cluster{Protocol: p, Members: 2, Spares: 2, Configure: func(_ int, c *host.Config) {
		c.App, c.Versions.Floor, verify = replacing{c.App, new(uint64)}, 1, c.Verify
		c.Events = func(_ context.Context, e host.Event) { assert.NotEqual(t, host.EventDiscarded, e.Kind) }
	}}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error {
		assert.NoError(t, errors.Join(n.Reach(ctx, 3), env.Sleep(ctx, time.Second/2), n.Stop(ctx, 0, 1), n.Reach(ctx, 20, 2, 3)))
		r, err := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 2) })
		if err == nil {
			decision, err = r.Decision(ctx, 3)
		}
		return err
	})
	require.Equal(t, []bool{false, true, true}, forged)

	verifier, err := host.NewVerifier(Protocol(), chain.Hash{}, verify)
	require.NoError(t, err)
	first := host.Validators{First: 1, Members: chainOf(Config{}, 2).setup.Members}
	_, err = verifier.Decision(first, decision)
	require.NoError(t, err)
	for i := range decision {
		decision[i] ^= 1
		_, err = verifier.Decision(first, decision)
		require.Error(t, err, "byte %d", i)
		decision[i] ^= 1
	}
}

// After a restart the host has no handover any more, and after a restore from a backup no adoption either.
func TestStartAmongTheAdoptedBlocks(t *testing.T) {
	c := successors("ppp")
	adopted := c.adopt(c.slotsOf(1, 30)[0], c.ownAdoption())
	path := append(c.standIns(c.genesis(), adopted.State, adopted.Adopted), adopted)
	for _, next := range []*entry{adopted, c.extend(path[0], adopted.Slot, 'a')} {
		playOn(t, newRules(shortEpochs()), func(m *member) {
			m.receive(host.Learned{Decide: c.decisions(path, position{}, nil)[0]})
			m.tick(next.Slot)
			m.blocks(next)
			assert.Contains(t, sent[host.Prefer](m), host.Prefer{Head: next.Body})
		})
	}
}
