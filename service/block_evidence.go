package service

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/stm"
)

// evidence is signed statements of voters, which advance the agreed time and may activate a level. It
// is stored as the body of a barrier item. Members of format 1 ignore that, whereas an item of a new
// kind would let one faulty proposer make them drop a block that the others apply.
type evidence struct {
	target     level       // zero if it only tells the time
	statements []statement // latest first
}

// newEvidence takes the signed statements of voters from some announcements.
func newEvidence(target level, announcements []announcement, voters []Member) evidence {
	e := evidence{target: target}
	for _, a := range announcements {
		if len(a.signature) > 0 && hasMember(voters, a.author) {
			e.statements = append(e.statements, a.statement)
		}
	}
	slices.SortStableFunc(e.statements, latestFirst)
	return e
}

func latestFirst(a, b statement) int { return cmp.Compare(b.stamp, a.stamp) }

func (e evidence) encode() []byte {
	b := cbor.AppendArray(appendUints(nil, e.target.format, e.target.version), len(e.statements))
	for _, s := range e.statements {
		b = s.appendTo(b)
	}
	return b
}

// decodeEvidence accepts only statements of distinct voters, in order. It does not verify them.
func decodeEvidence(raw []byte, voters []Member) (e evidence, ok bool) {
	r := cbor.NewReader("evidence", raw)
	readUints(&r, &e.target.format, &e.target.version)
	for range r.List(len(voters), 1) {
		s := readStatement(&r)
		if !hasMember(voters, s.author) || e.count(func(other statement) bool { return other.author == s.author }) > 0 {
			return e, false
		}
		e.statements = append(e.statements, s)
	}
	return e, r.End() == nil && slices.IsSortedFunc(e.statements, latestFirst)
}

func (e evidence) count(holds func(statement) bool) (n int) {
	for _, s := range e.statements {
		if holds(s) {
			n++
		}
	}
	return n
}

// stamp returns the latest time that so many voters have reached, or 0.
func (e evidence) stamp(witnesses int) uint64 {
	if len(e.statements) < witnesses {
		return 0
	}
	return min(e.statements[witnesses-1].stamp, math.MaxInt64)
}

// evidenceKeeper has the voters' signed statements and consents ordered, and verifies them when they are
// applied. They advance the agreed time, the active level and the limit on retention, which are in the
// applier. It implements activationOrderer.
type evidenceKeeper struct {
	*settings
	applier   *applier
	build     *localBuild
	view      *clusterView
	announcer *announcer
	barriers  *barrierQueue
	submitter *submitter
	signer    *stm.Var[statementSigner] // of hostRunner
}

// justifies reports whether a correct voter has seen all members support the target, or a quorum of
// founders supports it before the first command. commands is the index of the last one.
func (k *evidenceKeeper) justifies(e evidence, voters int, commands uint64) bool {
	return e.target.sparse() && (e.count(func(s statement) bool { return s.ready.covers(e.target) }) >= k.witnesses(voters) ||
		e.count(func(s statement) bool { return s.supported.covers(e.target) && commands < s.first }) >= k.quorum(voters))
}

// applyEvidence returns a result only for an activation. A member that has missed it therefore
// disagrees on the digest of results, and stops.
func (k *evidenceKeeper) applyEvidence(ctx context.Context, height uint64, members []Member, raw []byte) ([]byte, error) {
	if len(raw) == 0 {
		return nil, nil
	}
	a, voters, signer := k.applier, votersOf(members), k.signer.Load(ctx)
	e, ok := decodeEvidence(raw, voters)
	if !ok {
		k.applyConsents(ctx, voters, raw)
		return nil, nil
	}
	stamp := e.stamp(k.witnesses(len(voters)))
	activates := !a.level.covers(e.target) && k.justifies(e, len(voters), a.sessions.Clock)
	if useful := activates || a.level.sparse() && stamp > a.now; !useful || e.count(signer.valid) < len(e.statements) {
		return nil, nil
	}
	a.now = max(a.now, stamp)
	if !activates {
		return nil, nil
	}
	return appendUints(nil, e.target.format, e.target.version), a.activate(ctx, height, e.target)
}

func (k *evidenceKeeper) mayActivate(tx *stm.Tx) bool {
	return hasMember(votersOf(k.view.members(tx)), k.self)
}

func (k *evidenceKeeper) activate(ctx context.Context, target level, answers []announcement) error {
	voters := votersOf(peek(ctx, k.view.members))
	e := newEvidence(target, answers, voters)
	if !k.justifies(e, len(voters), k.applier.clock.Load(ctx)) {
		return unavailable("too few voters have confirmed version %d", target.version)
	}
	_, err := k.submitter.decide(ctx, barrierItem, e.encode())
	return err
}
