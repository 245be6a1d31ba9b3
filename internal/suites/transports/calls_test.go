package transports_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// These questions get another reply than twice their number.
const (
	held   = -1 // it waits until the script releases it
	broken = -2 // it fails
)

const callsMax = 256 // that an endpoint has open at one peer

// callers is an endpoint on each network of a pair. b dials a.
type callers struct {
	pair
	ofA, ofB *request.Endpoint[int, int]
	holding  stm.Var[int] // held questions that have arrived
	released stm.Var[bool]
}

// callScript returns a script that begins when calls work in both directions.
func callScript(within time.Duration, run func(context.Context, *callers) error) script {
	kind := doubling(within)
	// As in the guide of v0.8.0, the networks are bound only with the protocol of the Kind.
	return script{protocols: []string{kind.Protocol().ID()}, run: func(ctx context.Context, p pair) (err error) {
		c := &callers{pair: p}
		if c.ofA, err = c.start(ctx, kind, p.a); err != nil {
			return err
		}
		if c.ofB, err = c.start(ctx, kind, p.b, p.addrOfA); err != nil {
			return err
		}
		if err := c.works(ctx); err != nil {
			return err
		}
		return run(ctx, c)
	}}
}

func (c *callers) start(ctx context.Context, kind request.Kind[int, int], network mesh.Network, dial ...string) (*request.Endpoint[int, int], error) {
	e, err := request.NewEndpoint(ctx, c.scope, network, kind, c.reply)
	if err != nil {
		return nil, err
	}
	c.scope.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: network, Dial: dial, Sessions: []mesh.Session{e.Session()}})
	})
	return e, nil
}

func (c *callers) reply(ctx context.Context, _ p2p.PeerID, n int) (int, error) {
	switch n {
	case broken:
		return 0, errors.New("the reply fails")
	case held:
		increment(ctx, &c.holding)
		return 2 * n, await(ctx, "the release", c.released.Get)
	}
	return 2 * n, nil
}

// double calls a from b, and checks the answer.
func (c *callers) double(ctx context.Context, n int) error {
	got, err := c.ofB.Call(ctx, c.a.Self(), n)
	if err == nil && got != 2*n {
		return fmt.Errorf("the question %d gets the answer %d", n, got)
	}
	return err
}

// works waits until each side gets a quorum of both.
func (c *callers) works(ctx context.Context) error {
	ctx, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	both := func(e *request.Endpoint[int, int]) error {
		sum := 0
		return e.Quorum(ctx, []p2p.PeerID{c.a.Self(), c.b.Self()}, 21, func(_ p2p.PeerID, got int) bool {
			sum += got
			return sum == 84
		}, nil)
	}
	for {
		err := errors.Join(both(c.ofA), both(c.ofB))
		if err == nil || env.Sleep(ctx, 10*time.Millisecond) != nil {
			return err
		}
	}
}

// hold starts n calls in s, and returns when a holds them all.
func (c *callers) hold(ctx context.Context, s *registry.Scope, n int) error {
	for range n {
		s.Go("held", func(ctx context.Context) error { return c.double(ctx, held) })
	}
	return await(ctx, "held questions", func(tx *stm.Tx) bool { return c.holding.Get(tx) == n })
}

func TestMoreCallsThanPlacesAllSucceed(t *testing.T) {
	onEveryNetwork(t, func() script {
		return callScript(patience, func(ctx context.Context, c *callers) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				if err := c.hold(ctx, s, callsMax); err != nil {
					return err
				}
				for n := range 10 * streamsPeerMax {
					s.Go("call", func(ctx context.Context) error { return c.double(ctx, n) })
				}
				c.released.Store(ctx, true)
				return nil
			})
		})
	})
}

func TestAbandonedCallsMisdirectNoAnswer(t *testing.T) {
	onEveryNetwork(t, func() script {
		return callScript(patience, func(ctx context.Context, c *callers) error {
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				return c.hold(ctx, s, callsMax)
			})
			if err != nil {
				return err
			}
			if err := c.double(ctx, 1); err != nil {
				return fmt.Errorf("a call that needs the place of an abandoned one returns %w", err)
			}
			c.released.Store(ctx, true)
			for n := range 2 * callsMax {
				if err := c.double(ctx, n); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

func TestFailedRepliesEndNoOtherCall(t *testing.T) {
	onEveryNetwork(t, func() script {
		return callScript(patience, func(ctx context.Context, c *callers) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				if err := c.hold(ctx, s, 1); err != nil {
					return err
				}
				for range callsMax + 1 {
					if err := c.double(ctx, broken); !errors.Is(err, request.ErrReplyFailed) {
						return fmt.Errorf("a call whose reply fails returns %v", err)
					}
				}
				c.released.Store(ctx, true)
				return c.works(ctx)
			})
		})
	})
}

func TestCallsResumeAfterASilence(t *testing.T) {
	onEveryNetwork(t, func() script {
		return callScript(answerWithin, func(ctx context.Context, c *callers) error {
			if err := c.pause(ctx, true); err != nil {
				return err
			}
			began := env.Now(ctx)
			for !c.hasDropped(ctx) {
				if _, err := c.ofA.Call(ctx, c.b.Self(), 1); err == nil {
					return errors.New("a call succeeds while nothing travels")
				}
				if env.Since(ctx, began) > patience {
					return errors.New("the silent peer stays connected")
				}
			}
			return inTurn(ctx, c.resume, c.works)
		})
	})
}

// hasDropped asks a, since b dials again at once.
func (c *callers) hasDropped(ctx context.Context) bool {
	return stm.Peek(ctx, func(tx *stm.Tx) bool { return len(c.a.Connected(tx)) == 0 })
}
