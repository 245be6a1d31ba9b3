package host

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// paddedVotes returns a pool, and a function that gives it a double vote of about so many bytes.
func paddedVotes(t *testing.T) (_ *evidencePool, offend func(member int, epoch uint64, size int) bool) {
	kind := Facts("vote", Admission[uint64, string]{View: func(round uint64) View { return View{Round: round} }}).erased()
	f, _, report := emptyChain(t)
	f.kinds = []*poolKind{kind}
	f.Format = wire.NewStandard(f.cluster, "test", []wire.Pool{kind.Pool})
	report.config.Limits = Limits{}.orDefault()
	members := report.log.Tip().Members()
	p := &evidencePool{family: f, config: report.config, log: report.log, report: report}
	p.beginEpoch(&Epoch{Number: 9, Version: 1, Members: members}, new(gate.Gate))
	return p, func(member int, epoch uint64, size int) (reported bool) {
		p.config.Evidence = func(context.Context, Evidence) { reported = true }
		vote := func(v string) wire.Fact { return wire.Fact{Epoch: epoch, Author: member, Slot: uint64(1), Value: v} }
		p.reportOffence(t.Context(), members.At(member).ID, [2]wire.Fact{vote(""), vote(strings.Repeat("x", size))})
		return reported
	}
}

func TestLongEvidenceHidesNoShortEvidence(t *testing.T) {
	p, offend := paddedVotes(t)
	require.True(t, offend(1, 1, 65<<10))
	require.True(t, offend(1, 1, 60<<10))
	require.False(t, offend(1, 1, 59<<10), "the reports are bounded")
	require.True(t, offend(1, 1, 1000))
	require.False(t, offend(1, 1, 1))
	require.True(t, offend(1, 2, 65<<10))
	var envelope wire.Body
	require.Equal(t, EnvelopeBytes, p.addEvidence(&envelope, nil), "the short one is kept")
	require.Len(t, envelope.Evidence, 1)
}

func TestRemoteEvidenceHidesNoCurrentEvidence(t *testing.T) {
	p, _ := paddedVotes(t)
	p.family.kinds[0] = Facts("vote", Admission[uint64, string]{View: func(height uint64) View { return View{Height: height} }}).erased()
	offend := func(height uint64) bool {
		return p.reportOffence(t.Context(), p.epoch.Members.At(0).ID, [2]wire.Fact{{Slot: height, Value: "a"}, {Slot: height, Value: "b"}})
	}
	require.True(t, offend(1000))
	require.False(t, offend(999), "the reports are bounded")
	require.True(t, offend(1))
	require.False(t, offend(2))
	require.False(t, offend(1000))
}

func TestPayloadDisplacesOnlyLongEvidence(t *testing.T) {
	pool, offend := paddedVotes(t)
	offend(0, 1, 64<<10)
	offend(1, 1, 1)
	p := &proposer{family: pool.family, app: new(application), bodyBytes: pool.config.Limits.BodyBytes}
	accused := func(payloadBytes int) (members []int) {
		var envelope wire.Body
		pool.addEvidence(&envelope, nil)
		envelope.Payload = make([]byte, payloadBytes)
		b, err := p.encode(envelope, 0)
		require.NoError(t, err)
		require.LessOrEqual(t, len(b.Raw), p.bodyBytes)
		pool.countTries(b.Evidence)
		for _, e := range b.Evidence {
			members = append(members, e[0].Author)
		}
		return members
	}
	full := p.bodyBytes - EnvelopeBytes
	for range offenceTriesMax {
		require.Equal(t, []int{1}, accused(full))
	}
	require.Equal(t, []int{0}, accused(0), "what was left out has used no try")
	_, err := p.encode(wire.Body{Payload: make([]byte, full+1)}, 0)
	require.ErrorIs(t, err, ErrConfig)
}

func TestEarlyProposalWaitsForItsRound(t *testing.T) {
	f, set, _ := emptyChain(t)
	f.traits.AbandonsRounds = true
	q := &verdicts{family: f, bodies: set, evidence: &evidencePool{gate: new(gate.Gate)}, current: gate.View{Height: 1}}
	v := &validation{view: gate.View{Height: 1, Round: 3}}
	require.True(t, q.suspended(v))
	q.evidence.gate.Reach(v.view)
	require.False(t, q.suspended(v), "the rules may need it to skip to that round")
}
