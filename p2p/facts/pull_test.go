package facts

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func sleeping(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return env.Sleep(ctx, d) }
}

// grant is a MsgGrant and the time at which the server read it.
type grant struct {
	MsgGrant
	at time.Time
}

// granting runs a session in which the server spends each window on one of the messages, or on nothing for nil.
// It returns the grants for these and the next, and how Pull has ended.
func granting(t *testing.T, set func(*Config[vote]), answers ...*MsgFacts) (grants []grant, ended error) {
	serve := func(ctx context.Context, c p2p.Conn) error {
		s := p2p.NewSession(ctx, Protocol(), table.Responder, c)
		_, err := s.Recv()
		for i := 0; err == nil; i++ {
			var m table.Message
			if m, err = s.Recv(); err != nil {
				break
			}
			grants = append(grants, grant{*m.(*MsgGrant), env.Now(ctx)})
			if i == len(answers) {
				return errors.Join(s.Flush(), env.Sleep(ctx, time.Hour))
			}
			if answers[i] != nil {
				err = s.Send(answers[i])
			}
			err = errors.Join(err, s.Send(&MsgSpent{}))
		}
		return err
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		cfg := newNode(ctx, Limits{}).config()
		set(&cfg)
		sessions, err := pulling(ctx, sleeping(10*time.Minute), pair{client(cfg), serve})
		ended = sessions[0].pull
		return err
	}).Err)
	return grants, ended
}

func TestGrantFollowsTheConfig(t *testing.T) {
	patience := func(d time.Duration) func(*Config[vote]) {
		return func(c *Config[vote]) { c.Patience = func(*stm.Tx) time.Duration { return d } }
	}
	for name, c := range map[string]struct {
		set  func(*Config[vote])
		want MsgGrant
	}{
		"defaults":            {func(*Config[vote]) {}, MsgGrant{Facts: 4096, Bytes: 8 << 20}},
		"the smallest window": {func(c *Config[vote]) { c.FactsMax, c.BytesMax = 1, 1 }, MsgGrant{Facts: 1, Bytes: 1}},
		"nearly the largest":  {func(c *Config[vote]) { c.FactsMax, c.BytesMax = 4095, 8<<20-1 }, MsgGrant{Facts: 4095, Bytes: 8<<20 - 1}},
		"whole milliseconds":  {patience(2900 * time.Microsecond), MsgGrant{Facts: FactsMax, Bytes: BytesMax, Patience: 2}},
		"at most a second":    {patience(time.Hour), MsgGrant{Facts: FactsMax, Bytes: BytesMax, Patience: 1000}},
		"at least none":       {patience(-time.Second), MsgGrant{Facts: FactsMax, Bytes: BytesMax}},
	} {
		grants, _ := granting(t, c.set)
		require.Len(t, grants, 1, name)
		require.Empty(t, grants[0].Filter, name)
		grants[0].Filter = nil
		require.Equal(t, c.want, grants[0].MsgGrant, name)
	}
}

func TestWindowOutOfRangeIsRefused(t *testing.T) {
	for _, c := range [][2]int{{-1, 1}, {FactsMax + 1, 1}, {1, -1}, {1, BytesMax + 1}} {
		cfg := newNode(t.Context(), Limits{}).config()
		cfg.FactsMax, cfg.BytesMax = c[0], c[1]
		_, err := NewClient(cfg)
		require.Error(t, err, c)
	}
}

func TestRestDoublesUntilAWindowBringsSomethingNew(t *testing.T) {
	const vain = 70 // enough to overflow a shift
	answers := append(make([]*MsgFacts, vain), message(1, cast('a', 1, 0)), nil, nil, nil)
	grants, _ := granting(t, func(*Config[vote]) {}, answers...)
	var rests []time.Duration
	for i := 2; i < len(grants); i++ { // the first two were granted together
		rests = append(rests, grants[i].at.Sub(grants[i-1].at).Truncate(10*time.Millisecond)/time.Millisecond)
	}
	require.Equal(t, []time.Duration{20, 40, 80, 160, 320, 640, 1000}, rests[:7])
	require.Equal(t, []time.Duration{1000, 0, 0, 20, 40}, rests[vain-2:])
}

// Each window brings one known fact, and the node has got three facts since the session began.
func TestCopiesCauseNoRestUpToTheTotal(t *testing.T) {
	var answers []*MsgFacts
	for n := range uint64(6) {
		answers = append(answers, message(n+1, cast('a', n, 0)))
	}
	grants, _ := granting(t, func(c *Config[vote]) {
		total := stm.NewVar(uint64(100))
		c.Total = total.Get
		c.New = func(tx *stm.Tx, _ p2p.PeerID, _ Read[vote]) bool {
			total.Set(tx, 103)
			return false
		}
	}, answers...)
	require.Less(t, grants[4].at.Sub(grants[0].at), restMin)
	require.GreaterOrEqual(t, grants[6].at.Sub(grants[4].at), restMin)
}

func TestAWaitingTakeLosesItsFactsOnlyIfThePeerGivesUp(t *testing.T) {
	for code, want := range map[p2p.Code]int{p2p.CodeShutdown: 2, p2p.CodeLimit: 0, p2p.CodeViolation: 0} {
		taken := 0
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			ours, theirs := newNode(ctx, Limits{}), newNode(ctx, Limits{})
			cfg, room := ours.config(), env.Now(ctx).Add(time.Minute)
			take := cfg.Take
			cfg.Take = func(tx *stm.Tx, b Batch[vote]) error {
				tx.Check(env.Reached(tx, room))
				return take(tx, b)
			}
			serve := func(ctx context.Context, c p2p.Conn) error {
				ctx, cancel := env.WithTimeout(ctx, time.Second)
				defer cancel()
				c.Stream = resetWith{c.Stream, code}
				return Serve(ctx, c, theirs.pool)
			}
			if err := theirs.say(ctx, Urgent, cast('a', 1, 0), cast('a', 2, 0)); err != nil {
				return err
			}
			_, err := pulling(ctx, sleeping(time.Hour), pair{client(cfg), serve})
			taken = len(ours.took.Load(ctx))
			return err
		}).Err)
		require.Equal(t, want, taken, code)
	}
}

// resetWith is a stream whose resets all have one code.
type resetWith struct {
	p2p.Stream
	code p2p.Code
}

func (s resetWith) Reset(p2p.Code) { s.Stream.Reset(s.code) }

// Two windows are granted ahead, each with the filter of its moment.
func TestFactIsJudgedByTheFilterOfItsWindow(t *testing.T) {
	rising := func(c *Config[vote]) {
		height := stm.NewVar(uint64(0))
		c.Filter = func(tx *stm.Tx) []byte {
			height.Set(tx, height.Get(tx)+1)
			return since(height.Get(tx))
		}
	}
	first := message(1, cast('a', 1, 0))
	_, ended := granting(t, rising, first, message(2, cast('a', 2, 0)))
	require.ErrorIs(t, ended, errEnough)
	_, ended = granting(t, rising, first, message(2, cast('b', 1, 0)))
	require.ErrorIs(t, ended, ErrUnasked)
	_, ended = granting(t, func(c *Config[vote]) {
		rising(c)
		c.Match = nil
	}, first, message(2, cast('b', 1, 0)))
	require.ErrorIs(t, ended, errEnough, "by default every fact matches")
}

func TestWindowMayBeUsedToItsLastByte(t *testing.T) {
	for bytesMax, want := range map[int]error{200: errEnough, 199: ErrUnasked} {
		_, ended := granting(t, func(c *Config[vote]) { c.BytesMax = bytesMax }, message(2, cast('a', 1, 100), cast('a', 2, 100)))
		require.ErrorIs(t, ended, want)
	}
}

// PROTOCOL.md states the limits of the rules, but not which number each of them reads.
func TestEachRuleReadsItsOwnField(t *testing.T) {
	p := Protocol()
	for want, m := range map[string]table.Message{
		"len(Filter) is 257": &MsgGrant{Filter: make([]byte, 257), Facts: 1, Bytes: 1},
		"Facts is 4097":      &MsgGrant{Facts: 4097, Bytes: 1},
		"Bytes is 0":         &MsgGrant{Facts: 1},
		"Bytes is 8388609":   &MsgGrant{Facts: 1, Bytes: BytesMax + 1},
		"Patience is 1001":   &MsgGrant{Facts: 1, Bytes: 1, Patience: 1001},
		"len(Facts) is 0":    &MsgFacts{Urgency: Normal, Next: 1},
		"Urgency is 3":       &MsgFacts{Facts: [][]byte{{1}}, Urgency: urgencies},
	} {
		require.ErrorContains(t, p.Apply(nil, &p.Messages[m.Tag()], m), want)
	}
}
