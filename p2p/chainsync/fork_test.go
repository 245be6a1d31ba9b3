package chainsync

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// forkUpTo returns a chain that shares the first blocks with those of chainUpTo.
func forkUpTo(shared, n int) chain.Fragment { return grow(chainUpTo(shared), n-shared, 1) }

// serving serves a node from its oldest block on.
func serving(n *node) func(context.Context, p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) error {
		oldest := chain.NewFragment(n.chain.Load(ctx).Anchor())
		return Serve(ctx, c, &byIdentity{n, stm.NewVar(oldest)})
	}
}

// reports records the calls of DeepFork and Pruned.
type reports struct {
	forks  []DeepForkError
	pruned []chain.BlockNo
}

func (r *reports) listen(cfg *ClientConfig) {
	cfg.DeepFork = func(_ context.Context, fork *DeepForkError) { r.forks = append(r.forks, *fork) }
	cfg.Pruned = func(_ context.Context, oldest chain.BlockNo) { r.pruned = append(r.pruned, oldest) }
}

// during follows a server in a simulation until watch returns, and requires the session to last so long.
func during(t *testing.T, cfg ClientConfig, serve func(context.Context, p2p.Conn) error, watch func(context.Context) error) {
	t.Helper()
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		ended, err := follows(ctx, cfg, serve, watch)
		if !errors.Is(ended, errEnough) {
			return fmt.Errorf("the session ended early: %w", ended)
		}
		return err
	}).Err)
}

func sleeping(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return env.Sleep(ctx, d) }
}

// We are at block 20, and block 15 is final.
func TestMissIsExplained(t *testing.T) {
	ours := chainUpTo(20).Trim(k)
	for name, c := range map[string]struct {
		theirs chain.Fragment
		fork   bool
		pruned chain.BlockNo
	}{
		"a peer that is behind":           {theirs: forkUpTo(0, 14)},
		"a peer at its genesis":           {theirs: chainUpTo(0)},
		"a fork up to our final block":    {theirs: forkUpTo(0, 15), fork: true},
		"a fork from our final block on":  {theirs: forkUpTo(0, 18).Trim(3), fork: true},
		"a fork that may begin after it":  {theirs: forkUpTo(0, 19).Trim(3)},
		"a peer that begins with our tip": {theirs: forkUpTo(0, 23).Trim(3)},
		"a peer that begins after it":     {theirs: chainUpTo(24).Trim(3), pruned: 21},
	} {
		t.Run(name, func(t *testing.T) {
			var got reports
			cfg := clientOf(newNode(ours))
			got.listen(&cfg)
			during(t, cfg, serving(newNode(c.theirs)), sleeping(time.Minute+time.Second))
			const searches = 30 // one every 2 s, after the first, which cannot be explained yet
			var want reports
			for range searches {
				if c.fork {
					want.forks = append(want.forks, DeepForkError{Peer: "peer", Final: ours.Anchor(), Ours: ours.Tip(), Theirs: c.theirs.Tip(), K: k})
				}
				if c.pruned > 0 {
					want.pruned = append(want.pruned, c.pruned)
				}
			}
			require.Equal(t, want, got)
		})
	}
}

func TestFreshNodeLearnsThatItsPeerIsPruned(t *testing.T) {
	var got reports
	cfg := clientOf(newNode(chainUpTo(0)))
	got.listen(&cfg)
	during(t, cfg, serving(newNode(chainUpTo(24).Trim(3))), sleeping(3*time.Second))
	require.Equal(t, reports{pruned: []chain.BlockNo{21}}, got)
}

func TestPrunedNeedsDeepFork(t *testing.T) {
	var got reports
	cfg := clientOf(newNode(chainUpTo(20).Trim(k)))
	got.listen(&cfg)
	cfg.DeepFork = nil
	during(t, cfg, serving(newNode(chainUpTo(24).Trim(3))), sleeping(time.Minute))
	require.Zero(t, got)
}

func TestForkIsFoundWhenAPeerThatWasBehindMovesOn(t *testing.T) {
	for name, before := range map[string]chain.Fragment{"by growing": forkUpTo(0, 3), "by a rollback": chainUpTo(3), "from its genesis": chainUpTo(0)} {
		var got reports
		theirs, cfg := newNode(before), clientOf(newNode(chainUpTo(20).Trim(k)))
		got.listen(&cfg)
		fork := forkUpTo(0, 16)
		during(t, cfg, serving(theirs), func(ctx context.Context) error {
			return errors.Join(env.Sleep(ctx, time.Minute), theirs.set(ctx, fork), env.Sleep(ctx, 2*retryDefault+time.Second))
		})
		require.NotEmpty(t, got.forks, name)
		require.Equal(t, fork.Tip(), got.forks[0].Theirs, name)
	}
}

func TestForkIsFoundIfThePeersFirstStepIsARollback(t *testing.T) {
	var got reports
	cfg := clientOf(newNode(chainUpTo(20).Trim(k)))
	got.listen(&cfg)
	follower := &byIdentity{newNode(forkUpTo(0, 16)), stm.NewVar(chainUpTo(3))}
	during(t, cfg, func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, follower) }, sleeping(2*retryDefault+time.Second))
	require.Len(t, got.forks, 1)
}

func TestReportsFollowThePeersTip(t *testing.T) {
	var got reports
	theirs, cfg := newNode(forkUpTo(0, 30)), clientOf(newNode(chainUpTo(20).Trim(k)))
	got.listen(&cfg)
	during(t, cfg, serving(theirs), func(ctx context.Context) error {
		return errors.Join(env.Sleep(ctx, 40*time.Second), theirs.set(ctx, forkUpTo(0, 16)), env.Sleep(ctx, 21*time.Second))
	})
	require.Len(t, got.forks, 30, "no search waits for the peer's next block")
	require.EqualValues(t, 16, got.forks[29].Theirs.BlockNo)
}

// Both begin at block 10. Then our selection moves, and after it the peer's chain.
func TestForkThatBecomesTooDeepIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		ours   chain.Fragment
		theirs int
		fork   bool
	}{
		"we have finalized another block":  {forkUpTo(10, 20).Trim(k), 15, true},
		"the peer has not come so far":     {forkUpTo(10, 20).Trim(k), 14, false},
		"we have finalized the same block": {chainUpTo(20).Trim(k), 16, false},
		"at the candidate's anchor":        {forkUpTo(0, 10).Trim(k), 11, true},
		"below the candidate's anchor":     {chainUpTo(10).Trim(k + 1), 11, false},
	} {
		var got reports
		for _, listen := range []func(*ClientConfig){got.listen, func(*ClientConfig) {}} {
			ours, theirs := newNode(chainUpTo(10).Trim(k)), newNode(chainUpTo(10))
			cfg := clientOf(ours)
			listen(&cfg)
			during(t, cfg, serving(theirs), func(ctx context.Context) error {
				return errors.Join(env.Sleep(ctx, time.Second), ours.set(ctx, c.ours), theirs.set(ctx, chainUpTo(c.theirs)), env.Sleep(ctx, time.Second))
			})
		}
		var want []DeepForkError
		if c.fork {
			want = []DeepForkError{{Peer: "peer", Final: c.ours.Anchor(), Ours: c.ours.Tip(), Theirs: chainUpTo(c.theirs).Tip(), K: k}}
		}
		require.Equal(t, want, got.forks, name)
	}
}

func TestErrorsGiveTheirDetails(t *testing.T) {
	final := chainUpTo(15).Tip()
	fork := &DeepForkError{Peer: "p", Final: final, Ours: chain.Tip{BlockNo: 20}, Theirs: chain.Tip{BlockNo: 30}, K: k}
	for _, part := range []string{"K = 5", "peer p is at block 30", fmt.Sprint("final block ", final), "we are at block 20"} {
		require.ErrorContains(t, fork, part)
	}
	require.ErrorContains(t, fork, "compare the genesis")
	fork.Final = chainUpTo(0).Tip()
	require.ErrorContains(t, fork, "another genesis")
	require.NotContains(t, fork.Error(), "empty store")
	later := &Later{At: time.Unix(1, 0), Err: errBadProof}
	require.ErrorIs(t, later, errBadProof)
	require.ErrorContains(t, later, later.At.String())
}
