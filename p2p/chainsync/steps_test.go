package chainsync

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// inBursts is a server that reads nothing. It writes each burst at once, with a second before each, and then
// counts the bytes that the client has sent.
func inBursts(sent *int64, bursts ...[]table.Message) func(context.Context, p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) (err error) {
		for _, burst := range bursts {
			var frames []byte
			for _, m := range burst {
				frames = append(frames, p2ptest.FrameOf(m)...)
			}
			if err := env.Sleep(ctx, time.Second); err != nil {
				return err
			}
			if _, err := c.Stream.Write(frames); err != nil {
				return err
			}
		}
		*sent, err = io.Copy(io.Discard, c.Stream)
		return err
	}
}

// requestsIn returns how many steps a client has requested in so many bytes, after one search.
func requestsIn(sent int64, ours chain.Fragment) int {
	search := len(p2ptest.FrameOf(&MsgFindIntersect{Points: ours.Points()}))
	return (int(sent) - search) / len(p2ptest.FrameOf(&MsgRequestNext{}))
}

// opening finds the intersection at a block, and sends the next one with a tip of the given height.
func opening(at int, tip chain.BlockNo, then ...[]table.Message) [][]table.Message {
	return append([][]table.Message{
		{&MsgIntersectFound{At: chainUpTo(at).Tip().Point}},
		{&MsgRollForward{Header: chainUpTo(at + 1).At(at), Tip: chain.Tip{BlockNo: tip}}},
	}, then...)
}

func TestRequestsAheadAreBounded(t *testing.T) {
	back := &MsgRollBackward{To: genesis().Point, Tip: chain.Tip{BlockNo: 7}}
	second := func(tip chain.BlockNo) []table.Message {
		return []table.Message{&MsgRollForward{Header: chainUpTo(2).At(1), Tip: chain.Tip{BlockNo: tip}}}
	}
	for name, c := range map[string]struct {
		says     [][]table.Message
		ahead    int
		requests int
	}{
		"one at the peer's tip":       {opening(0, 1), 0, 1 + 1},
		"by the peer's tip":           {opening(0, 30), 0, 1 + 29},
		"by the tip of a rollback":    {opening(0, 1, []table.Message{back}), 0, 2 + 7},
		"by the default of Ahead":     {opening(0, 5000), 0, k + 64},
		"by Ahead":                    {opening(0, 5000), 1, 1},
		"by a thousand":               {opening(0, 5000), 5000, 1 + 1000},
		"not refilled before halfway": {opening(0, 5000, second(5000)), 5000, 1 + 1000},
		"more when the tip moves on":  {opening(0, 3, second(30)), 0, 30},
	} {
		cfg := clientOf(newNode(chainUpTo(0)))
		cfg.Ahead = c.ahead
		var sent int64
		during(t, cfg, inBursts(&sent, c.says...), sleeping(10*time.Second))
		require.Equal(t, c.requests, requestsIn(sent, chainUpTo(0)), name)
	}
}

// Three requests are under way when our selection falls back below the candidate's tip.
func TestAnswersAreTakenButNothingIsRequestedBeyondAhead(t *testing.T) {
	all, ours := chainUpTo(9), newNode(chainUpTo(5))
	says := opening(5, 30)
	for i := 6; i < 9; i++ {
		says = append(says, []table.Message{&MsgRollForward{Header: all.At(i), Tip: chain.Tip{BlockNo: 30}}})
	}
	cfg := clientOf(ours)
	cfg.Ahead = 4
	var sent int64
	during(t, cfg, inBursts(&sent, says...), func(ctx context.Context) error {
		require.NoError(t, errors.Join(env.Sleep(ctx, 2500*time.Millisecond), ours.set(ctx, chainUpTo(1)), env.Sleep(ctx, 5*time.Second)))
		_, length := settled(ctx, t, cfg.Candidates)
		require.Equal(t, 9, length)
		return nil
	})
	require.Equal(t, 4, requestsIn(sent, chainUpTo(5)))
}

func TestProveSeesUpTo64HeadersThatLink(t *testing.T) {
	all := chainUpTo(70)
	var burst []table.Message
	for i := 1; i < all.Len(); i++ {
		burst = append(burst, &MsgRollForward{Header: all.At(i), Tip: chain.Tip{BlockNo: 100}})
	}
	burst = append(burst, forward(after(genesis(), 1)), forward(after(all.Tip(), 0)), &MsgAwaitReply{})
	var proved []int
	checked := 0
	cfg := clientOf(newNode(chainUpTo(0)))
	cfg.Ahead = 100
	cfg.Prove = func(hs []*chain.Header) { proved = append(proved, len(hs)) }
	cfg.Check = func(context.Context, *chain.Header) error {
		checked++
		return nil
	}
	var v *p2p.Violation
	require.ErrorAs(t, endOf(t, cfg, inBursts(new(int64), opening(0, 100, burst)...)), &v)
	require.Equal(t, p2p.Invalid, v.Kind)
	require.NotEmpty(t, proved)
	total := 0
	for _, n := range proved {
		require.LessOrEqual(t, n, 64)
		total += n
	}
	require.Equal(t, 69, total, "neither the first, which came alone, nor those that do not link")
	require.Equal(t, 70, checked)
}

// Three requests are under way when the peer rolls back below our final block 15.
func TestAnswersUnderWayAreDroppedWhenThePeerIsLost(t *testing.T) {
	all := chainUpTo(20)
	lost := &MsgRollBackward{To: all.At(9).Point()}
	cfg := clientOf(newNode(all.Trim(k)))
	cfg.RetryEvery = time.Millisecond
	found := []table.Message{&MsgIntersectFound{At: all.At(17).Point()}}
	says := opening(15, 19, []table.Message{lost, forward(all.At(10)), lost}, found)
	during(t, cfg, inBursts(new(int64), says...), func(ctx context.Context) error {
		require.NoError(t, env.Sleep(ctx, 5*time.Second))
		_, length := settled(ctx, t, cfg.Candidates)
		require.Equal(t, 3, length)
		return nil
	})

	says = opening(15, 19, []table.Message{lost, &MsgAwaitReply{}})
	served := errors.New("not ended")
	ended := endOf(t, cfg, func(ctx context.Context, c p2p.Conn) error {
		served = inBursts(new(int64), says...)(ctx, c)
		return served
	})
	require.ErrorIs(t, ended, errLost, "the other answers may never come")
	require.NoError(t, served, "the client closes its stream")
}

// The candidate holds K-1 headers after our final block 15.
func TestOnlyARollbackBeforeTheAnchorLosesThePeer(t *testing.T) {
	all := chainUpTo(20)
	for slot, want := range map[chain.Slot]error{14: errEnough, 15: p2p.ErrUnproven} {
		serve := dictate(&MsgIntersectFound{At: all.At(18).Point()}, &MsgRollBackward{To: chain.Point{Slot: slot}})
		cfg := clientOf(newNode(all.Trim(k)))
		cfg.RetryEvery = time.Minute
		require.ErrorIs(t, endOf(t, cfg, serve), want)
	}
}

func TestIntersectionMustHaveBeenOffered(t *testing.T) {
	ours := chainUpTo(10)
	cfg := clientOf(newNode(ours))
	cfg.K = 1
	require.ErrorContains(t, endOf(t, cfg, dictate(&MsgIntersectFound{At: ours.At(6).Point()})), "was not asked for")
}

func TestDeepRollbackProvesNothing(t *testing.T) {
	ours := chainUpTo(10)
	for _, to := range []chain.Point{ours.At(3).Point(), {Slot: 9}} {
		ended := endOf(t, clientOf(newNode(ours)), dictate(&MsgIntersectFound{At: ours.Tip().Point}, &MsgRollBackward{To: to}))
		require.ErrorIs(t, ended, p2p.ErrUnproven)
	}
}

func TestOnlyTheQuietHourIsExcused(t *testing.T) {
	var reported []p2p.Violation
	conn := excusingQuiet(p2p.Conn{Report: func(_ context.Context, v *p2p.Violation) { reported = append(reported, *v) }})
	others := []p2p.Violation{{Kind: p2p.Invalid, State: stateMustReply}, {Kind: p2p.Timeout, State: stateCanAwait}}
	for _, v := range append(others, p2p.Violation{Kind: p2p.Timeout, State: stateMustReply}) {
		conn.Report(t.Context(), &v)
	}
	require.Equal(t, others, reported)
}

func TestServerSendsItsTipWithEachStep(t *testing.T) {
	first, second, third := chainUpTo(3), forkUpTo(1, 3), chainUpTo(0)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		a, b := pipe(ctx)
		theirs := newNode(first)
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("server", func(ctx context.Context) error { return serving(theirs)(ctx, p2p.Conn{Stream: b}) })
			s := p2p.NewSession(ctx, Protocol(), table.Initiator, p2p.Conn{Stream: a})
			expect := func(want table.Message) {
				got, err := s.Recv()
				require.NoError(t, err)
				require.Equal(t, p2ptest.FrameOf(want), p2ptest.FrameOf(got), "%T", got)
			}
			exchange := func(request, want table.Message) {
				require.NoError(t, s.Send(request))
				expect(want)
			}
			one, next := first.At(0).Point(), &MsgRequestNext{}
			exchange(&MsgFindIntersect{Points: []chain.Point{{Slot: 9}, one, genesis().Point}}, &MsgIntersectFound{At: one})
			exchange(&MsgFindIntersect{Points: []chain.Point{{Slot: 9}}}, &MsgIntersectNotFound{})
			exchange(next, &MsgRollForward{Header: first.At(1), Tip: first.Tip()})
			require.NoError(t, theirs.set(ctx, second))
			exchange(next, &MsgRollBackward{To: one, Tip: second.Tip()})
			exchange(next, &MsgRollForward{Header: second.At(1), Tip: second.Tip()})
			exchange(next, &MsgRollForward{Header: second.At(2), Tip: second.Tip()})
			exchange(next, &MsgAwaitReply{})
			require.NoError(t, theirs.set(ctx, third))
			expect(&MsgRollBackward{To: genesis().Point, Tip: third.Tip()})
			return errors.Join(s.Send(&MsgDone{}), s.Close(time.Second))
		})
	}).Err)
}

func TestSearchMayName64Points(t *testing.T) {
	require.NoError(t, p2ptest.Parse(Protocol(), &MsgFindIntersect{Points: make([]chain.Point, 64)}))
	require.Error(t, p2ptest.Parse(Protocol(), &MsgFindIntersect{Points: make([]chain.Point, 65)}))
}
