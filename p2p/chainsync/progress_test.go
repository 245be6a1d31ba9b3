package chainsync

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// settled returns the progress and the length of the only candidate, a second later.
func settled(ctx context.Context, t *testing.T, cs *Candidates) (progress Progress, length int) {
	require.NoError(t, env.Sleep(ctx, time.Second))
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		c := cs.All(tx)[0]
		progress, length = c.Progress(tx), c.Fragment(tx).Len()
		return nil
	}))
	return progress, length
}

func TestProgressSaysWhyACandidateRests(t *testing.T) {
	all := chainUpTo(3)
	for _, track := range []bool{true, false} {
		theirs, allowed := newNode(chainUpTo(1)), stm.NewVar(chain.BlockNo(1))
		cfg := clientOf(newNode(chainUpTo(0)))
		cfg.TrackProgress, cfg.Ahead = track, 2
		cfg.CheckLink = func(tx *stm.Tx, candidate chain.Fragment, h *chain.Header) func(context.Context) error {
			tx.Check(h.BlockNo() <= allowed.Get(tx) && h.Prev() == candidate.Tip().Point.Hash)
			return func(context.Context) error { return nil }
		}
		during(t, cfg, serving(theirs), func(ctx context.Context) error {
			progress, length := settled(ctx, t, cfg.Candidates)
			require.Equal(t, map[bool]Progress{true: {Tip: all.At(0).Tip(), Idle: true}}[track], progress)
			require.Equal(t, 1, length)

			require.NoError(t, theirs.set(ctx, all))
			progress, length = settled(ctx, t, cfg.Candidates)
			require.False(t, progress.Idle)
			require.Equal(t, track, progress.Held != nil && progress.Held.Hash() == all.At(1).Hash())
			require.Equal(t, 1, length)

			allowed.Store(ctx, 3)
			progress, length = settled(ctx, t, cfg.Candidates)
			require.Equal(t, map[bool]Progress{true: {Tip: all.Tip()}}[track], progress, "only Ahead stops it now")
			require.Equal(t, 2, length)
			return nil
		})
	}
}

func TestReadOnLetsACandidateGrowAndKeepItsAnchor(t *testing.T) {
	allowed, cfg := stm.NewVar(0), clientOf(newNode(chainUpTo(0)))
	cfg.Ahead = 2
	cfg.ReadOn = func(tx *stm.Tx, candidate chain.Fragment) int {
		require.GreaterOrEqual(t, candidate.Len(), cfg.Ahead)
		return allowed.Get(tx)
	}
	during(t, cfg, serving(newNode(chainUpTo(40))), func(ctx context.Context) error {
		for _, c := range []struct{ allowed, want int }{{0, 2}, {30, 30}, {0, 30}} {
			allowed.Store(ctx, c.allowed)
			_, length := settled(ctx, t, cfg.Candidates)
			require.Equal(t, c.want, length)
		}
		return nil
	})
}

// The peer is idle, loses its candidate by a rollback, and is found again.
func TestProgressStartsAnewAtAnIntersection(t *testing.T) {
	ours, theirs := newNode(chainUpTo(20).Trim(k)), newNode(chainUpTo(16))
	cfg := clientOf(ours)
	cfg.TrackProgress, cfg.RetryEvery = true, time.Minute
	during(t, cfg, serving(theirs), func(ctx context.Context) error {
		require.NoError(t, errors.Join(env.Sleep(ctx, time.Second), theirs.set(ctx, chainUpTo(10)), env.Sleep(ctx, time.Second)))
		lost := env.Now(ctx)
		require.NoError(t, theirs.set(ctx, chainUpTo(16)))
		progress, err := stm.Query(ctx, func(tx *stm.Tx) Progress {
			all := cfg.Candidates.All(tx)
			tx.Check(len(all) == 1)
			return all[0].Progress(tx)
		})
		require.Zero(t, progress)
		require.WithinDuration(t, lost.Add(cfg.RetryEvery), env.Now(ctx), time.Second)
		return err
	})
}

func TestCheckLinkJudgesAfterCheck(t *testing.T) {
	errLink := errors.New("bad link")
	theirs := chainUpTo(3)
	for name, c := range map[string]struct {
		check, link, want error // for block 2
		links             int
	}{
		"Check refuses":     {check: errBadProof, want: errBadProof, links: 1},
		"CheckLink refuses": {link: errLink, want: errLink, links: 2},
		"it is early, once": {link: &Later{}, want: errEnough, links: 4},
	} {
		links := 0
		cfg := clientOf(newNode(chainUpTo(0)))
		cfg.Check = func(_ context.Context, h *chain.Header) error {
			if h.BlockNo() == 2 {
				return c.check
			}
			return nil
		}
		check := func(context.Context) error {
			links++
			if links == 2 {
				return c.link
			}
			return nil
		}
		cfg.CheckLink = func(*stm.Tx, chain.Fragment, *chain.Header) func(context.Context) error { return check }
		ended := endOf(t, cfg, serving(newNode(theirs)))
		var v *p2p.Violation
		require.ErrorIs(t, ended, c.want, name)
		require.Equal(t, c.want != errEnough, errors.As(ended, &v), name)
		require.Equal(t, c.links, links, name)
	}
}

// endOf returns how Follow has ended, at the latest after half a minute.
func endOf(t *testing.T, cfg ClientConfig, serve func(context.Context, p2p.Conn) error) (ended error) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) (err error) {
		ended, err = follows(ctx, cfg, serve, sleeping(30*time.Second))
		return err
	}).Err)
	return ended
}

func TestHeldHeaderDoesNotOutlastItsSession(t *testing.T) {
	cfg := clientOf(newNode(chainUpTo(0)))
	cfg.CheckLink = func(tx *stm.Tx, _ chain.Fragment, _ *chain.Header) func(context.Context) error {
		tx.Retry()
		return nil
	}
	serve := serving(newNode(chainUpTo(1)))
	require.ErrorIs(t, endOf(t, cfg, serve), errEnough)

	var reset *p2p.ResetError
	require.ErrorAs(t, endOf(t, cfg, func(ctx context.Context, c p2p.Conn) error {
		ctx, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		return serve(ctx, c)
	}), &reset)
}

func TestCandidatesThatWereReadDoNotChange(t *testing.T) {
	ctx, cs := t.Context(), NewCandidates()
	peers := func(all []*Candidate) (names p2p.PeerID) {
		for _, c := range all {
			names += c.Peer()
		}
		return names
	}
	enter := func(peer p2p.PeerID) []*Candidate {
		c := &Candidate{peer: peer, fragment: stm.NewVar(chainUpTo(1))}
		all, err := stm.Query(ctx, func(tx *stm.Tx) []*Candidate {
			cs.enter(tx, c)
			return cs.All(tx)
		})
		require.NoError(t, err)
		return all
	}
	enter("d")
	enter("c")
	three := enter("b")
	four := enter("a")
	old := four[0]
	renewed := enter("a")
	cs.leave(ctx, renewed[1])
	require.Same(t, old, four[0])
	require.EqualValues(t, "bcd abcd", peers(three)+" "+peers(renewed))
	found, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		_, ok := cs.Of(tx, "b")
		return ok
	})
	require.NoError(t, err)
	require.False(t, found)
}
