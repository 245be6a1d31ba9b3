package host

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func (q *rulesQueue) drain() (messages []any) {
	for _, m := range q.waiting {
		messages = append(messages, m.Body)
	}
	q.drop(q.len())
	return messages
}

func TestShapesAcceptOnlyCommitmentsThatAllCanCheck(t *testing.T) {
	for _, c := range []struct {
		traits Traits
		layout bodies.Layout
		lagMax uint8
	}{
		{Traits{}, bodies.Sequence, 1}, {Traits{Speculates: true}, bodies.Tree, 2},
		{Traits{Forks: true}, bodies.Tree, 0}, {Traits{Merges: true}, bodies.Unordered, 0},
	} {
		s, b := chooseShape(c.traits.withDefaults(), nil), new(bodies.Body)
		require.Equal(t, c.layout, s.layout())
		s.commit(&b.Body, 0, decisions.Tip{})
		require.Equal(t, min(c.lagMax, 1), b.StateLag)
		for b.StateLag = range 3 {
			require.Equal(t, b.StateLag <= c.lagMax, s.checkCommitment(b) == nil, "%T, lag %d", s, b.StateLag)
		}
	}
}

func TestPacerWaitsForEarlierOutputOnlyIfItsMemberIsAQuorum(t *testing.T) {
	c := &Config{Empty: -1, Work: func(*stm.Tx) bool { return true }}
	e := Epoch{Members: unevenRotation(t).Set()}
	self, _ := e.Members.Index("a") // it has a weight of 50
	e.Self = rule.Peer(self)
	for quorum, want := range map[consensus.Weight][]any{50: {outputMark{}, Work{}}, 51: {Work{}}} {
		p := newPacer(c, e.WithTraits(Traits{Quorum: func(consensus.Weight) consensus.Weight { return quorum }}), false, new(rulesQueue))
		p.enter(Entered{Idle: true}, time.Time{})
		require.Equal(t, quorum == 51, p.workDue(nil))
		p.takeMark()
		require.True(t, p.workDue(nil))
		p.sendWork()
		require.False(t, p.workDue(nil))
		require.Equal(t, want, p.rules.drain())
	}
}

func TestStallIntervalIsCapped(t *testing.T) {
	timer, now := stallTimer{window: new(gate.Window), pace: consensus.Pacemaker{First: time.Second}}, time.Time{}
	timer.reset(now)
	for _, seconds := range []time.Duration{3, 6, 12, 12} {
		now = now.Add(seconds * time.Second)
		require.False(t, timer.expire(now.Add(-1)))
		require.True(t, timer.expire(now))
	}
}

// emptyChain returns what the components of a protocol without proofs need before the first height.
func emptyChain(t *testing.T) (*family, *bodies.Set, *reporter) {
	p := &family{shape: sequenceShape{}, Options: wire.Options{Format: wire.NewStandard(chain.Hash{}, "test", nil)}}
	log := decisions.New(decisions.Config{}, decisions.FirstTip(chain.Hash{}, unevenRotation(t).Set()))
	set, err := bodies.Open(bodies.Config{Format: p.Format, Space: records.Space{Store: store.NewMemory()}, Arrived: func() {}}, log.Tip().Base())
	require.NoError(t, err)
	return p, set, &reporter{config: new(Config), log: log}
}

func TestDeciderWaitsForTheBodyAndRefusesAnother(t *testing.T) {
	p, set, report := emptyChain(t)
	c := &decider{family: p, bodies: set, log: report.log, report: report, replan: new(planFlag), decides: map[uint64]Decide{}}
	b := bodies.Encode(p.Format, wire.Body{Height: 1})
	require.NoError(t, c.decide(Decide{Height: 1, Bodies: []chain.Hash{b.Hash}}))
	require.ErrorIs(t, c.decide(Decide{Height: 1, Bodies: []chain.Hash{{1}}}), ErrForked)
	d, err := c.plan()
	require.True(t, d == nil && err == nil && set.Lacks(b.Hash))
	set.Add(b)
	d, err = c.plan()
	require.NoError(t, errors.Join(err, c.check()))
	require.Equal(t, []*bodies.Body{b}, d.Decoded)

	c.decides[0] = Decide{}
	require.ErrorContains(t, c.check(), "decision 0 waits")
	d.Height++
	require.ErrorContains(t, c.check(), "the next decision")
}

type acceptingApp struct{ consensus.App }

func (acceptingApp) Validate(context.Context, uint64, []byte) error { return nil }

func TestVerdictsDoNotWaitForEachOtherAndComeOnce(t *testing.T) {
	p, set, report := emptyChain(t)
	q := &verdicts{
		family: p, app: &application{App: acceptingApp{}}, task: newAppTask("test"), watch: new(stopwatch),
		bodies: set, log: report.log, rules: new(rulesQueue), report: report, replan: new(planFlag),
	}
	good, misplaced := set.Add(bodies.Encode(p.Format, wire.Body{Height: 1})), set.Add(bodies.Encode(p.Format, wire.Body{Height: 2}))
	for _, hash := range []chain.Hash{{1}, good.Hash, good.Hash, misplaced.Hash} {
		q.request(Validate{Height: 1, Body: hash}, nil)
	}
	q.plan(t.Context(), nil)
	require.Equal(t, []any{Validated{Body: misplaced.Hash}}, q.rules.drain())
	result, err := q.task.staged(t.Context())
	require.NoError(t, errors.Join(err, q.task.finish(t.Context(), result)))
	q.plan(t.Context(), nil)
	require.Equal(t, []any{Validated{Body: good.Hash, Valid: true}}, q.rules.drain())
	require.Equal(t, []chain.Hash{{1}}, set.Missing())
}

func TestBodyBeyondTheRequestedLimitIsNotValidated(t *testing.T) {
	p, set, report := emptyChain(t)
	q := &verdicts{
		family: p, app: &application{App: acceptingApp{}}, task: newAppTask("test"), watch: new(stopwatch),
		bodies: set, log: report.log, rules: new(rulesQueue), report: report, replan: new(planFlag),
	}
	b := set.Add(bodies.Encode(p.Format, wire.Body{Height: 1}))
	q.request(Validate{Height: 1, Body: b.Hash, BytesMax: len(b.Raw) - 1}, nil)
	q.plan(t.Context(), nil)
	require.Equal(t, []any{Validated{Body: b.Hash}}, q.rules.drain())
	require.True(t, q.task.free())

	q.request(Validate{Height: 1, Body: b.Hash, BytesMax: len(b.Raw)}, nil)
	q.plan(t.Context(), nil)
	require.Empty(t, q.rules.drain())
	require.False(t, q.task.free())
}

func FuzzLocalSnapshot(f *testing.F) {
	f.Add([]byte{7: 1, 16: 2, 20: 0})
	f.Add([]byte{0: 255, 20: 0})
	f.Fuzz(func(t *testing.T, raw []byte) {
		app, m := new(restoringApp), snapshot.Manifest{Size: uint64(len(raw)), Meta: []byte(plainForm)}
		if err := (localApp{&application{App: app}}).Restore(t.Context(), m, bytes.NewReader(raw)); err == nil {
			var again bytes.Buffer
			require.NoError(t, plainView(app.got).Save(t.Context(), &again))
			require.Equal(t, raw[8+binary.BigEndian.Uint64(raw):], again.Bytes())
		}
	})
}

type restoringApp struct {
	consensus.App
	got consensus.Snapshot
}

func (a *restoringApp) Restore(_ context.Context, s consensus.Snapshot) error { a.got = s; return nil }

// A snapshot that is sent from a view is gone a minute after its transfer, while the member may still restore it.
func TestCatchUpLimitOutlastsTheSnapshot(t *testing.T) {
	l := newLog(new(Config), new(logProtocol), false)
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		l.membership.identity.Set(tx, &roster.Identity{Roster: roster.Roster{Members: []roster.Member{{ID: "a"}}}})
		for _, size := range []uint64{0, 10 * catchUpBytesMin} {
			require.NoError(t, l.readers.note(tx, "a", time.Time{}, size))
			require.Equal(t, max(size, catchUpBytesMin), l.readers.limit(tx))
		}
		return nil
	}))
}
