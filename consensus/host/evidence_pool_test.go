package host

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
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
