package guest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/event"

	"github.com/synodkit/synod/env"
)

// unreadMax is how long an event may wait for its subscriber.
const unreadMax = 10 * time.Second

type guestBus struct {
	event.Bus
	guest *guest
}

// Emitter implements event.Bus.
func (b guestBus) Emitter(eventType any, options ...event.EmitterOpt) (event.Emitter, error) {
	inner, err := b.Bus.Emitter(eventType, options...)
	if err != nil {
		return nil, err
	}
	e, end := &emitter{inner, b.guest}, func() { _ = inner.Close() }
	if !b.guest.keep(e, func() func() { return end }) {
		end()
		return nil, errEnded
	}
	return e, nil
}

type emitter struct {
	event.Emitter
	guest *guest
}

// Close implements event.Emitter.
func (e *emitter) Close() error {
	e.guest.release(e)
	return nil
}

// Subscribe implements event.Bus.
func (b guestBus) Subscribe(eventType any, options ...event.SubscriptionOpt) (event.Subscription, error) {
	inner, err := b.Bus.Subscribe(eventType, options...)
	if err != nil {
		return nil, err
	}
	s := &subscription{Subscription: inner, guest: b.guest, out: make(chan any, cap(inner.Out())), stopped: make(chan struct{})}
	started := b.guest.keep(s, func() func() {
		b.guest.scope.Go("libp2p events", s.forward)
		return s.stop
	})
	if !started {
		s.stop()
		return nil, errEnded
	}
	return s, nil
}

// subscription has a channel of its own, which only its owner's Close closes. A subscriber does not expect
// another to do that, and would panic on the nil event, outside any scope.
type subscription struct {
	event.Subscription
	guest *guest

	stopping sync.Once
	stopped  chan struct{}

	mu     sync.Mutex // held while sending on out, and to close it
	out    chan any
	closed bool
}

// Out implements event.Subscription.
func (s *subscription) Out() <-chan any { return s.out }

// Close implements event.Subscription.
func (s *subscription) Close() error {
	s.guest.release(s)
	s.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		close(s.out)
	}
	return nil
}

// stop takes the subscription off the bus.
func (s *subscription) stop() {
	s.stopping.Do(func() {
		close(s.stopped)
		_ = s.Subscription.Close() // it has no errors
	})
}

func (s *subscription) forward(ctx context.Context) error {
	defer s.stop() // at once, since a task that hangs can delay the scope's end
	for {
		select {
		case e, open := <-s.Subscription.Out():
			if !open {
				return nil
			}
			if err := s.deliver(ctx, e); err != nil {
				return err
			}
		case <-s.stopped:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *subscription) deliver(ctx context.Context, e any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	limited, cancel := env.WithTimeout(ctx, unreadMax)
	defer cancel()
	select {
	case s.out <- e:
	case <-s.stopped:
	case <-limited.Done():
		if ctx.Err() == nil {
			return fmt.Errorf("the subscription %s to the libp2p host's events has not been read for %v", s.Name(), unreadMax)
		}
	}
	return nil
}
