package host

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// trustingFamily votes by height, and takes any member's vote for a proof.
func trustingFamily(t *testing.T) *family {
	votes := Facts("vote", Admission[uint64, bool]{View: func(height uint64) View { return View{Height: height} }})
	p, err := anyFamily{
		Name: "test", Traits: Traits{Speculates: true}, Facts: []Kind{votes},
		Table: func(Epoch) rule.Table[any] { return rule.Table[any]{} },
		VerifyDecision: func(_ Epoch, _ Decide, c Certificate) error {
			if len(votes.Cited(c)) == 0 {
				return consensus.ErrCertificate
			}
			return nil
		},
	}.bind(chain.Hash{})
	require.NoError(t, err)
	return p
}

// signedVote returns a vote of trustingFamily at height 1, by a member of unevenRotation.
func signedVote(t *testing.T, author int, value bool) wire.Fact {
	f := wire.Fact{Author: author, Slot: uint64(1), Value: value}
	f.Signature = hashSignature(unevenRotation(t).Set().At(author).ID, trustingFamily(t).Format.Content(f))
	return f
}

func doubleVote(t *testing.T, author int) [2]wire.Fact {
	return [2]wire.Fact{signedVote(t, author, true), signedVote(t, author, false)}
}

// firstVerdicts returns the verdicts on an empty chain of trustingFamily.
func firstVerdicts(t *testing.T) *verdicts {
	_, set, report := emptyChain(t)
	report.config.Verify = hashVerify
	report.log.ExtendDigests([]chain.Hash{{}})
	p := trustingFamily(t)
	pool := &evidencePool{family: p, config: report.config, log: report.log, report: report}
	pool.beginEpoch(&Epoch{Members: report.log.Tip().Members()}, gate.New(gate.Config{}))
	return &verdicts{
		family: p, app: &application{App: acceptingApp{}}, task: newAppTask("test"), watch: new(stopwatch), evidence: pool,
		bodies: set, log: report.log, rules: new(rulesQueue), report: report, replan: new(planFlag),
	}
}

func TestOnlyABodyWithASoundEnvelopeReachesTheApplication(t *testing.T) {
	forged, stranger := doubleVote(t, 1), doubleVote(t, 1)
	forged[1].Signature[0]++
	stranger[0].Author, stranger[1].Author = 3, 3
	for want, spoil := range map[string]func(*wire.Body){
		"":                      func(*wire.Body) {},
		"is at height 2":        func(b *wire.Body) { b.Height++ },
		"is at height 1":        func(b *wire.Body) { b.Parent[0]++ },
		"strict since height 1": func(b *wire.Body) { b.StrictSince = 1 },
		"commits to state":      func(b *wire.Body) { b.State[0]++ },
		"signatures are not by": func(b *wire.Body) { b.Evidence[0] = forged },
		"member 3 of epoch 0":   func(b *wire.Body) { b.Evidence[0] = stranger },
		"accused already":       func(b *wire.Body) { b.Evidence = append(b.Evidence, b.Evidence[0]) },
	} {
		q := firstVerdicts(t)
		var verdict error
		q.report.config.Events = func(_ context.Context, e Event) { verdict = e.Err }
		envelope := wire.Body{Height: 1, StateLag: 1, Evidence: [][2]wire.Fact{doubleVote(t, 1)}}
		spoil(&envelope)
		b := q.bodies.Add(bodies.Encode(q.family.Format, envelope))
		q.request(Validate{Height: 1, Body: b.Hash}, nil)
		q.plan(t.Context(), nil)
		require.Equal(t, want != "", q.task.free(), want)
		if want != "" {
			require.ErrorContains(t, verdict, want)
		}
	}
}

func TestBodyOnABranchThatIsRuledOutIsInvalid(t *testing.T) {
	q := firstVerdicts(t)
	b := q.bodies.Add(bodies.Encode(q.family.Format, wire.Body{Height: 1}))
	q.request(Validate{Height: 1, Body: b.Hash, Parent: chain.Hash{1}}, nil)
	q.plan(t.Context(), nil)
	require.Equal(t, []any{Validated{Body: b.Hash}}, q.rules.drain())
}

func TestBodyOfAVertexMustBeBuiltForIt(t *testing.T) {
	request := Validate{Token: 2<<48 | 7}
	check := func(token uint64, author int) error {
		return dagShape{}.checkOrigin(&bodies.Body{Body: wire.Body{Token: token, Author: author}}, request)
	}
	require.NoError(t, check(request.Token, 2))
	require.Error(t, check(request.Token+1, 2))
	require.Error(t, check(request.Token, 1))
}

type endingApp struct{}

func (endingApp) EndsEpoch(payload []byte) bool { return string(payload) == "end" }

func TestExactlyTheBodiesAfterAnEpochAreEmptyPlaceholders(t *testing.T) {
	app := &application{App: acceptingApp{}, ender: endingApp{}}
	for _, c := range []struct {
		parent, payload string
		void, valid     bool
	}{
		{"other", "x", false, true}, {"other", "", true, false},
		{"end", "", true, true}, {"end", "", false, false}, {"end", "x", true, false},
	} {
		pending := []*bodies.Body{{Body: wire.Body{Payload: []byte(c.parent)}}}
		err := app.judge(t.Context(), 1, pending, &bodies.Body{Body: wire.Body{Void: c.void, Payload: []byte(c.payload)}})
		require.Equal(t, c.valid, err == nil, "%+v", c)
	}
}

func TestBranchAccusesAMemberOnlyOnce(t *testing.T) {
	pool := firstVerdicts(t).evidence
	accusing := func(member int) *bodies.Body {
		return &bodies.Body{Body: wire.Body{Evidence: [][2]wire.Fact{doubleVote(t, member)}}}
	}
	require.NoError(t, pool.checkEvidence(accusing(1), []*bodies.Body{accusing(2)}))
	require.ErrorContains(t, pool.checkEvidence(accusing(1), []*bodies.Body{accusing(1)}), "accused already")
}

func TestLateVoteIsVerifiedOnlyUntilItsOffenceIsKnown(t *testing.T) {
	pool, votes := firstVerdicts(t).evidence, doubleVote(t, 1)
	pool.epoch.Self = 3 // it does not vote, and so spreads nothing
	pool.watch.keep(*pool.epoch, []*gate.Fact{pool.family.describeFact(votes[0])})
	examine := func(f wire.Fact) error {
		return pool.examineLate(t.Context(), inbox.Input{}, pool.family.describeFact(f))
	}
	forged := votes[1]
	forged.Signature = nil
	require.ErrorIs(t, examine(forged), ErrRefused)
	require.Empty(t, pool.offences)
	require.ErrorIs(t, examine(votes[1]), errDropped)
	require.Len(t, pool.offences, 1)
	verified := pool.report.Stats.Verified
	require.ErrorIs(t, examine(votes[1]), errDropped)
	require.Equal(t, verified, pool.report.Stats.Verified)
}

func TestDamagedConvictionIsRefused(t *testing.T) {
	pool, b := &evidencePool{space: records.Space{Store: store.NewMemory()}}, new(store.Batch)
	b.Put(pool.key("a"), make([]byte, 9))
	require.NoError(t, pool.space.Commit(t.Context(), b))
	require.ErrorContains(t, pool.load(), "has 9 bytes instead of 8")
}

// No member can have built such a body, so its bytes say nothing about the one that is missing.
func TestBodyBeyondEveryLimitIsIgnored(t *testing.T) {
	p, set, report := emptyChain(t)
	s, hash := &screener{family: p, bodies: set, report: report}, chain.Hash{1}
	set.Need(hash)
	s.offerBody(make([]byte, BodyBytesMax+1), &hash)
	require.True(t, set.Lacks(hash))
	s.offerBody(make([]byte, BodyBytesMax), &hash)
	require.False(t, set.Lacks(hash))
}

func TestFactFarAboveTheFloorWaitsWhileTheReplicaCatchesUp(t *testing.T) {
	p, members := trustingFamily(t), unevenRotation(t).Set()
	p.kinds[0] = Facts("vote", Admission[uint64, bool]{View: func(round uint64) View { return View{Round: round} }}).erased()
	for catchingUp, want := range map[bool]error{false: nil, true: errDropped} {
		g := gate.New(gate.Config{Members: members, Pools: 1})
		g.Reach(gate.View{Round: 1000})
		g.SetCatchingUp(catchingUp)
		s := &screener{
			family: p, limits: Limits{}.orDefault(), epoch: &Epoch{Members: members}, gate: g, early: inbox.NewEarly(1000, 1), guard: &voteGuard{member: -1},
		}
		in := inbox.Input{Raw: p.Format.EncodeFact(wire.Fact{Slot: uint64(1000), Value: true})}
		require.ErrorIs(t, s.screen(t.Context(), in, false), want)
		require.Equal(t, catchingUp, len(s.early.At(gate.Position{View: gate.View{Round: 1000}})) == 1)
	}
}

func TestBrokenInvariantStopsASimulatedHost(t *testing.T) {
	p, _, report := emptyChain(t)
	h := &runner{lasting: &lasting{log: report.log}, family: p, gate: gate.New(gate.Config{Applied: 1}), logChanged: true}
	err := sim.Run(1, h.flush).Err
	require.ErrorContains(t, err, "an invariant of the host is broken: the gate is at height 1 and the log at 0")
}
