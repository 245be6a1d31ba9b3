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
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func simulate(t *testing.T, c assure.Cluster, test func(context.Context, *assure.Network) error) {
	t.Helper()
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return c.Run(ctx, test) }).Err)
}

// withRule puts a rule first in member 0's table.
func withRule(c Config, r rule.Rule[*state]) host.Protocol {
	p := newProtocol(c).family()
	table := p.Table
	p.Table = func(e host.Epoch) rule.Table[*state] {
		t := table(e)
		if e.Self == 0 {
			t.Rules = slices.Insert(t.Rules, 0, r)
		}
		return t
	}
	return p
}

// withForgedVotes has member 0 change its attestation for each epoch.
func withForgedVotes(forge func(*attestation)) host.Protocol {
	return withRule(Config{SlotsPerEpoch: uint64(long.N(2, defaultSlots))}, rule.Upon("forge",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("new epoch", s.signed.Get(tx).allowsTarget(s.epoch(tx)))
		},
		func(tx *rule.Tx, s *state) {
			a := s.attestationFor(s.head(tx), s.epoch(tx))
			forge(&a)
			s.signed.Set(tx, s.signed.Get(tx).withAttestation(0, s.epoch(tx)))
			s.attestations.Say(tx, s.committeeSlot(s.setup, s.epoch(tx), 0), a)
		}))
}

// A block is proposed in each slot, is the head one delay later, and is final after two to three epochs.
func TestLatency(t *testing.T) {
	const delay = 10 * time.Millisecond
	for _, size := range [][2]uint64{{4, 4}, {7, 4}, {13, 4}, {4, 32}}[:long.N(1, 4)] {
		slots, at := size[1], map[host.EventKind]map[uint64]time.Duration{host.EventBuilt: {}, host.EventPreferred: {}, host.EventDecided: {}}
		c := assure.Cluster{Protocol: withSlots(slots), Members: int(size[0]), Latency: delay, Configure: func(_ int, c *host.Config) {
			c.Events = func(ctx context.Context, e host.Event) {
				if times := at[e.Kind]; times != nil {
					times[e.Height] = env.Since(ctx, c.Slots.Start)
				}
			}
		}}
		simulate(t, c, func(ctx context.Context, _ *assure.Network) error {
			return env.Sleep(ctx, time.Duration(6*slots+1)*time.Second)
		})
		for height := slots; height < 4*slots; height++ {
			proposed := time.Duration(height) * time.Second
			require.Equal(t, proposed, at[host.EventBuilt][height])
			require.Equal(t, proposed+delay, at[host.EventPreferred][height])
			require.Equal(t, proposed+time.Duration(3*slots-height%slots)*time.Second+delay, at[host.EventDecided][height])
		}
	}
}

func TestLeakRestoresFinality(t *testing.T) {
	// Two members of weight 3 are a majority, and no supermajority. The leak outlasts the full blocks.
	p := newProtocol(Config{SlotsPerEpoch: 2, InactivityPenaltyQuotient: 1 << 10}).family()
	c := assure.Cluster{Protocol: p, Members: 3, Configure: func(_ int, c *host.Config) {
		c.Members[0].Weight, c.Members[1].Weight, c.Members[2].Weight = 3, 3, 4
	}}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error {
		link := func(up bool) error {
			return errors.Join(n.SetLink(ctx, 0, 2, up), n.SetLink(ctx, 2, 0, up), n.SetLink(ctx, 1, 2, up), n.SetLink(ctx, 2, 1, up))
		}
		status := func(node int) host.Status {
			return stm.Peek(ctx, func(tx *stm.Tx) host.Status { return n.Replica(tx, node).Status(tx) })
		}
		assert.NoError(t, errors.Join(link(false), env.Sleep(ctx, 50*time.Second)))
		assert.Zero(t, status(0).Height)
		assert.Equal(t, []int{2}, status(0).Missing)
		assert.NoError(t, n.Reach(ctx, 1, 0, 1))
		assert.Zero(t, status(2).Height, "the minority finalizes nothing")
		return errors.Join(link(true), n.Reach(ctx, 2*fullEpochs+1))
	})
}

func TestSurroundVoteIsEvidence(t *testing.T) {
	var accused []consensus.ID
	p := withForgedVotes(func(a *attestation) { a.Source.Epoch = a.Target.Epoch % 2 })
	c := assure.Cluster{Protocol: p, Members: 2, Configure: func(_ int, c *host.Config) {
		c.Evidence = func(_ context.Context, e host.Evidence) { accused = append(accused, e.Offender) }
	}}
	simulate(t, c, func(ctx context.Context, _ *assure.Network) error { return env.Sleep(ctx, 9*time.Second) })
	require.Equal(t, []consensus.ID{assure.ID(0), assure.ID(0)}, accused)
}

func TestIncludedAttestationsNeedTheirSignatures(t *testing.T) {
	var verdicts []bool
	p := withRule(Config{}, rule.On("forge", func(*rule.Tx, *state, host.Tick) bool { return true }, func(tx *rule.Tx, s *state, m host.Tick) {
		votes := slices.DeleteFunc(s.recentVotes(tx), func(v vote) bool { return v.Author == 0 || v.Author == proposer(s.setup, 6) })
		if m.Slot != 5 {
			return
		}
		for _, signature := range [][]byte{votes[0].Proof, votes[1].Proof, nil} {
			votes[0].Proof = signature
			for _, admitted := range []func(vote) bool{never, func(v vote) bool { return s.admitted(tx, v) }} {
				_, valid := s.transition(s.genesis(), s.extend(s.genesis(), 6, 'a', votes[0]).block, admitted)
				verdicts = append(verdicts, valid)
			}
		}
	}).Keep())
	simulate(t, assure.Cluster{Protocol: p, Members: 4}, func(ctx context.Context, _ *assure.Network) error { return env.Sleep(ctx, 6*time.Second) })
	require.Equal(t, []bool{true, true, false, false, false, false}, verdicts[:6])
}

// slowBuilder takes more than a slot for each payload.
type slowBuilder struct {
	consensus.App
	host.Speculator
}

func (a slowBuilder) PrepareOn(ctx context.Context, pending [][]byte, bytes int) ([]byte, error) {
	if err := env.Sleep(ctx, 1300*time.Millisecond); err != nil {
		return nil, err
	}
	return a.Speculator.PrepareOn(ctx, pending, bytes)
}

func TestSlowBuilderWithConsecutiveSlots(t *testing.T) {
	var built, discarded int
	c := assure.Cluster{Protocol: Protocol(), Members: 1, Configure: func(_ int, c *host.Config) {
		c.App = slowBuilder{c.App, c.App.(host.Speculator)}
		c.Events = func(_ context.Context, e host.Event) {
			switch e.Kind {
			case host.EventBuilt:
				built++
			case host.EventDiscarded:
				discarded++
			}
		}
	}}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 10) })
	require.Zero(t, discarded, "of %d payloads", built)
}

// reweighing ends the first set of members at height 3.
type reweighing struct {
	consensus.App
	host.Speculator
}

func (a reweighing) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	out, err := a.App.Apply(ctx, d)
	if d.Height == 3 {
		out.Members = []consensus.Member{{ID: assure.ID(0), Weight: 2}}
	}
	return out, err
}

func TestNewMembersCannotProposeInOldSlots(t *testing.T) {
	var slots []uint64
	p := withRule(Config{}, rule.On("backdate", func(*rule.Tx, *state, host.Tick) bool { return true }, func(tx *rule.Tx, s *state, m host.Tick) {
		if m.Slot == 18 {
			s.blocks.Say(tx, 3, block{})
			slots = s.blocks.Slots(tx)
		}
	}).Keep())
	c := assure.Cluster{Protocol: p, Members: 1, Configure: func(_ int, c *host.Config) { c.App = reweighing{c.App, c.App.(host.Speculator)} }}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error { return n.Reach(ctx, 4) })
	require.Equal(t, []uint64{16, 17}, slots)
}

func TestProofs(t *testing.T) {
	var decision []byte
	var verify consensus.Verifier
	c := assure.Cluster{Protocol: Protocol(), Members: 2, Configure: func(_ int, c *host.Config) { verify = c.Verify }}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error {
		assert.NoError(t, n.Reach(ctx, 2))
		r, err := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 0) })
		if err == nil {
			decision, err = r.Decision(ctx, 2)
		}
		return err
	})
	verifier, err := host.NewVerifier(Protocol(), chain.Hash{}, verify)
	require.NoError(t, err)
	check := func(c beaconChain) error {
		_, err := verifier.Decision(host.Validators{First: 1, Members: c.setup.Members}, decision)
		return err
	}
	three := chainOf(Config{}, 3)
	require.NoError(t, check(three))
	require.ErrorIs(t, check(chainOf(Config{}, 4)), consensus.ErrCertificate)
	for i := range decision {
		decision[i] ^= 1
		require.Error(t, check(three), "byte %d", i)
		decision[i] ^= 1
	}
}

// Member 0 votes for an unknown block in every epoch, with and without finality.
func TestMemory(t *testing.T) {
	long.SkipUnlessWide(t)
	p := withForgedVotes(func(a *attestation) {
		a.Head = chain.HashOf([]byte(a.String()))
		a.Source, a.Target.Root = checkpoint{}, a.Head
	})
	var bodies, facts int
	usage, err := assure.Cluster{Protocol: p, Members: 4}.CheckMemory(assure.MemoryCheck{
		Heights: long.N(64, 100_000), Outage: long.N(96, 10_000),
		OutageBytes: long.N(512, 0) << 10, // a long run reaches the limit of blocks, and must level off
		Each: func(ctx context.Context, n *assure.Network) error {
			held, err := stm.Query(ctx, func(tx *stm.Tx) [2]int {
				r := n.Replica(tx, 1)
				return [2]int{r.Status(tx).Stats.Bodies, len(r.Current(tx))}
			})
			bodies, facts = held[0], held[1]
			return err
		},
	})
	t.Log(usage)
	require.NoError(t, err)
	require.LessOrEqual(t, bodies, payloadsMax, "at the end of the outage")
	require.GreaterOrEqual(t, bodies, long.N(fullEpochs*defaultSlots, payloadsMax))
	require.LessOrEqual(t, facts, bodies+long.N(0, fullEpochs*defaultSlots)+4*(keptEpochs+1), "two members attest and sign finality")
}
