package host

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/host/internal/relay"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// A member has voted twice in epoch 3, when its number was 9. Each pool is that of a restarted replica.
func TestEvidenceOfAnEarlierEpoch(t *testing.T) {
	kind := Facts("vote", Admission[uint64, bool]{View: func(round uint64) View { return View{Round: round} }}).erased()
	f, _, report := emptyChain(t)
	f.kinds, f.traits.Version, f.Format = []*poolKind{kind}, 1, wire.NewStandard(f.cluster, "test", []wire.Pool{kind.Pool})
	report.config.Verify = func([]consensus.Claim) []int { return nil }
	space, written, tip, now := records.Space{Store: store.NewMemory()}, new(store.Batch), report.log.Tip(), time.Unix(1, 0)
	open := func(epoch uint64, version uint32) *evidencePool {
		tip.Epoch = epoch
		p := &evidencePool{family: f, config: report.config, space: space, journal: written, log: decisions.New(decisions.Config{}, tip), report: report}
		require.NoError(t, p.load())
		p.beginEpoch(&Epoch{Number: epoch, Version: version, Members: tip.Members(), Pace: consensus.Pacemaker{First: time.Second}}, new(gate.Gate))
		vote := func(v bool) wire.Fact { return wire.Fact{Epoch: 3, Author: 9, Slot: uint64(1), Value: v} }
		p.reportOffence(t.Context(), tip.Members().At(1).ID, [2]wire.Fact{vote(true), vote(false)})
		return p
	}
	build := func(p *evidencePool) *bodies.Body {
		b := new(bodies.Body)
		p.addEvidence(&b.Body, nil)
		return b
	}
	p := open(5, 1)
	b := build(p)
	d := &decisions.Decision{Decoded: []*bodies.Body{b}}
	require.Equal(t, []consensus.Member{tip.Members().At(1)}, f.faulty(tip, d, report.verify))
	require.NoError(t, p.checkEvidence(b, nil))
	require.Zero(t, p.notBefore(b, now))
	for _, refusing := range []*evidencePool{open(5, 0), open(2, 1), open(4+evidenceEpochs, 1)} {
		require.Empty(t, build(refusing).Evidence)
		require.ErrorIs(t, refusing.checkEvidence(b, nil), consensus.ErrEvidence)
	}

	p.decided(t.Context(), d)
	require.NoError(t, space.Commit(t.Context(), written))
	p = open(6, 1)
	require.Empty(t, build(p).Evidence)
	require.NoError(t, p.checkEvidence(b, nil), "the verdict must not depend on the history")
	require.Equal(t, now.Add(8*time.Second), p.notBefore(b, now))
	require.Equal(t, now.Add(8*time.Second), p.notBefore(b, now.Add(time.Hour)))
}

// A peer that has not decided yet checks what is forwarded, and blames the sender for an invalid vote.
func TestOnlyAdmissibleLateVotesAreForwarded(t *testing.T) {
	const invalid = 13
	kind := Facts("vote", Admission[uint64, uint64]{
		View: func(height uint64) View { return View{Height: height} },
		Check: func(e Epoch, f rule.Fact[uint64, uint64]) error {
			if f.Value == invalid || f.Slot != e.Applied+1 {
				return ErrRefused
			}
			return nil
		},
	}).erased()
	f, _, report := emptyChain(t)
	f.kinds, f.Format = []*poolKind{kind}, wire.NewStandard(f.cluster, "test", []wire.Pool{kind.Pool})
	report.config.Verify = func([]consensus.Claim) []int { return nil }
	ctx, members := t.Context(), report.log.Tip().Members()
	vote := func(author int, value uint64) *gate.Fact {
		return f.describeFact(wire.Fact{Author: author, Slot: uint64(1), Value: value})
	}
	forwards := func(late ...*gate.Fact) bool {
		out := stm.NewVar(feed.Feed[gate.Signed]{})
		p := &evidencePool{family: f, config: report.config, log: report.log, report: report, relay: relay.New(ctx, out)}
		p.watch.keep(Epoch{Members: members}, []*gate.Fact{vote(1, 1)})
		p.beginEpoch(&Epoch{Number: 1, Applied: 1, Members: members}, new(gate.Gate))
		for _, v := range late {
			require.ErrorIs(t, p.examineLate(ctx, inbox.Input{Peer: "peer"}, v), errDropped)
		}
		require.Len(t, p.offences, 1, "it is evidence in any case")
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { p.relay.Publish(tx); return nil }))
		return out.Load(ctx).End() == 2
	}
	require.True(t, forwards(vote(1, 2)))
	require.False(t, forwards(vote(1, invalid)))
	require.False(t, forwards(vote(2, invalid), vote(2, 1)))
}

// The difference from the highest epoch wraps around to 1.
func TestOnlyEvidenceOfRecentEpochsConvicts(t *testing.T) {
	p, tip := trustingFamily(t), decisions.Tip{Rotation: unevenRotation(t)}
	p.traits.Version = 1
	for _, c := range []struct {
		signed, decided uint64
		want            error
	}{{0, evidenceEpochs, nil}, {0, evidenceEpochs + 1, consensus.ErrEvidence}, {math.MaxUint64, 0, consensus.ErrEvidence}} {
		votes := doubleVote(t, 1)
		votes[0].Epoch, votes[1].Epoch, tip.Epoch = c.signed, c.signed, c.decided
		_, err := p.offender(tip, votes, func([]consensus.Claim) []int { return nil })
		require.ErrorIs(t, err, c.want, "%+v", c)
	}
}
