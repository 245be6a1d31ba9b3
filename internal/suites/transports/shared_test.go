package transports_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

// These tests say whom mesh.Run must not take back on a shared host.

func sleep(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return env.Sleep(ctx, d) }
}

// staysOut requires that the coordinator lists no peer for several rounds of mesh.Run.
func (p pair) staysOut(ctx context.Context) error {
	timer := env.NewTimer(ctx, 10*time.Second)
	defer timer.Stop()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if peers := p.a.Connected(tx); len(peers) > 0 {
			return fmt.Errorf("%v is back", peers)
		}
		tx.Check(timer.Fired(tx))
		return nil
	})
}

// dismiss is the program's own Disconnect.
func (p pair) dismiss(context.Context) error {
	p.a.Disconnect(p.b.Self(), p2p.CodeViolation)
	return nil
}

// invite is the program's Connect. The address only names the peer, since the host still has a connection.
func (p pair) invite(ctx context.Context) error {
	_, err := p.a.Connect(ctx, p.b.(interface{ Addrs() []string }).Addrs()[0])
	return err
}

// readmit is an attempt of mesh.Run whose cancellation has not arrived yet.
func (p pair) readmit(ctx context.Context) error {
	guards.Of(p.a).Parked().Readmit(ctx, p.b.Self())
	return nil
}

func TestDisconnectLastsUntilConnect(t *testing.T) {
	team := new(team)
	sharedQUIC.play(t, team.script(func(ctx context.Context, p pair) error {
		return inTurn(ctx, team.works, p.dismiss, p.staysOut, p.invite, team.works, team.violate, team.works)
	}))
}

func TestDisconnectAfterADropLasts(t *testing.T) {
	team := new(team)
	sharedQUIC.play(t, team.script(func(ctx context.Context, p pair) error {
		return inTurn(ctx, team.works, team.violate, p.dismiss, p.staysOut, p.readmit, p.staysOut)
	}))
}

// dismissingScores disconnects a peer by itself, just before mesh.Run does.
type dismissingScores struct{ pair *pair }

func (s dismissingScores) Report(ctx context.Context, _ *p2p.Violation) { _ = s.pair.dismiss(ctx) }

func (dismissingScores) Refused(*stm.Tx, p2p.PeerID) bool { return false }

func TestDisconnectBeforeADropLasts(t *testing.T) {
	scores := dismissingScores{new(pair)}
	team := &team{scores: scores}
	sharedQUIC.play(t, team.script(func(ctx context.Context, p pair) error {
		*scores.pair = p
		return inTurn(ctx, team.works, team.violate, p.staysOut)
	}))
}

func TestDisconnectDuringTheProbeLasts(t *testing.T) {
	team := new(team)
	sharedQUIC.play(t, team.script(func(ctx context.Context, p pair) error {
		// The probe begins 2 s after the drop. Its answer comes when the pause ends.
		return inTurn(ctx, team.works, team.violate, sleep(1900*time.Millisecond), p.dropByPause, sleep(200*time.Millisecond), p.dismiss, p.resume, p.staysOut)
	}))
}

func TestSilentPeerStaysOutAndIsForgottenWithItsConnection(t *testing.T) {
	team := new(team)
	sharedQUIC.play(t, team.script(func(ctx context.Context, p pair) error {
		absent := func(want int) func(context.Context) error {
			return func(ctx context.Context) error {
				return await(ctx, "absent peers", func(tx *stm.Tx) bool { return len(guards.Of(p.a).Parked().Absent(tx)) == want })
			}
		}
		return inTurn(ctx, team.works, p.dropByPause, p.staysOut, absent(1), absent(0))
	}))
}

func TestBanLastsAndEnds(t *testing.T) {
	team := &team{scores: peers.NewLedger(peers.Config{})}
	var attempts atomic.Int32 // staysOut can miss a peer that is listed and dropped again at once
	s := team.script(func(ctx context.Context, p pair) error {
		if err := inTurn(ctx, team.works, team.violate); err != nil {
			return err
		}
		attempts.Store(0)
		if err := p.staysOut(ctx); err != nil {
			return err
		}
		if attempts.Load() > 0 {
			return errors.New("the network was asked to take a banned peer back")
		}
		return inTurn(ctx, sleep(time.Minute), team.works)
	})
	s.refuse = func() bool {
		attempts.Add(1)
		return false
	}
	sharedQUIC.play(t, s)
}

func TestRefusalLastsAndEnds(t *testing.T) {
	team := new(team)
	var pardoned atomic.Bool
	s := team.script(func(ctx context.Context, p pair) error {
		if err := p.staysOut(ctx); err != nil {
			return err
		}
		pardoned.Store(true)
		return team.works(ctx)
	})
	s.refuse = func() bool { return !pardoned.Load() }
	sharedQUIC.play(t, s)
}
