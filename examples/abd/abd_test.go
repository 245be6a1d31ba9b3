package abd

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// These tests set up cases that a short campaign misses.

func simulate(t *testing.T, body func(context.Context, *registry.Scope) error) {
	t.Helper()
	result := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			return body(ctx, s)
		})
	})
	if result.Err != nil {
		t.Fatal(result.Err)
	}
}

// join starts a node that takes a, b and c for the members.
func join(ctx context.Context, s *registry.Scope, net *simnet.Net, id p2p.PeerID, st store.Store) (*Register, error) {
	network, err := net.Join(ctx, id, simnet.NodeConfig{})
	if err != nil {
		return nil, err
	}
	return Open(ctx, s, Config{Network: network, Store: st, Members: []p2p.PeerID{"a", "b", "c"}, Dial: []string{"a", "b", "c"}})
}

func TestRestartedMemberAnswersOnlyWithADurableValue(t *testing.T) {
	simulate(t, func(ctx context.Context, s *registry.Scope) error {
		disk := simdisk.New(simdisk.Config{SyncTime: time.Second})
		st, err := disk.Open(ctx)
		if err != nil {
			return err
		}
		s.Go("save", func(ctx context.Context) error {
			_ = (&replica{store: st}).save(ctx, Value{Version: 1, Data: "new"}) // the kill ends it before its sync
			return nil
		})
		if err := errors.Join(env.Sleep(ctx, time.Second/2), disk.Kill(ctx)); err != nil {
			return err
		}
		if st, err = disk.Open(ctx); err != nil {
			return err
		}
		r, err := join(ctx, s, simnet.New(simnet.Config{}), "a", st)
		if err != nil {
			return err
		}
		answer, err := r.endpoint.Call(ctx, "a", Value{})
		if err != nil || answer.Data != "new" {
			return fmt.Errorf("the member answers %v, %v", answer, err)
		}
		if st, err = disk.Images(ctx)[0].Open(ctx); err != nil { // the least that a power loss leaves
			return err
		}
		defer st.Close()
		if _, err := st.Get([]byte(valueKey)); err != nil {
			return fmt.Errorf("a power loss takes back the answer %v: %w", answer, err)
		}
		return nil
	})
}

func TestReadStoresItsValueAtAMajority(t *testing.T) {
	simulate(t, func(ctx context.Context, s *registry.Scope) error {
		net := simnet.New(simnet.Config{})
		a, errOfA := join(ctx, s, net, "a", store.NewMemory())
		b, errOfB := join(ctx, s, net, "b", store.NewMemory())
		if err := errors.Join(errOfA, errOfB); err != nil {
			return err
		}
		if _, err := a.endpoint.Call(ctx, "a", Value{Version: 1, Data: "new"}); err != nil { // a write that has reached only a
			return err
		}
		if data, err := a.Read(ctx); err != nil || data != "new" {
			return fmt.Errorf("the read returns %q, %v", data, err)
		}
		if got := b.replica.value.Data; got != "new" {
			return fmt.Errorf("b has %q, which a read of b and c would return", got)
		}
		return nil
	})
}

func TestStrangerCannotWrite(t *testing.T) {
	simulate(t, func(ctx context.Context, s *registry.Scope) error {
		net := simnet.New(simnet.Config{})
		a, errOfA := join(ctx, s, net, "a", store.NewMemory())
		stranger, errOfStranger := join(ctx, s, net, "stranger", store.NewMemory())
		if err := errors.Join(errOfA, errOfStranger); err != nil {
			return err
		}
		_, err := stranger.endpoint.Call(ctx, "a", Value{Version: 1, Data: "forged"})
		if !errors.Is(err, request.ErrReplyFailed) || a.replica.value != (Value{}) {
			return fmt.Errorf("the call returns %v, and a has %v", err, a.replica.value)
		}
		return nil
	})
}
