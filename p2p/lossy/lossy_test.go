package lossy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/topic"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func samples() []table.Message {
	return []table.Message{&MsgGrant{Credits: 3}, &MsgMessage{Missed: 2, Body: []byte("hi")}, &MsgSpent{}, &MsgDone{}}
}

func TestGolden(t *testing.T) {
	p2ptest.Golden(t, samples(), "00000003008103", "000000060182024268"+"69", "0000000102", "0000000103")
}

func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "lossy", Unexported: true})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func TestHostile(t *testing.T) { p2ptest.HostileSuite(t, Protocol(), samples()...) }

func FuzzMessages(f *testing.F) { p2ptest.FuzzMessages(f, Protocol(), samples()...) }

// hearing runs a subscription over a link of a millisecond until watch returns, and gives what came by then.
func hearing(ctx context.Context, t *topic.Topic[[]byte], credits int, watch func(ctx context.Context) error) (heard []string, err error) {
	sub, err := stm.Query(ctx, func(tx *stm.Tx) *topic.Subscription[[]byte] { return t.Subscribe(tx, 3) })
	if err != nil {
		return nil, err
	}
	a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond}).Pipe()
	inner, cancel := env.WithCancel(ctx)
	all := stm.NewVar("")
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("serve", func(context.Context) error { _ = Serve(inner, p2p.Conn{Stream: b}, sub); return nil })
		s.Go("receive", func(context.Context) error {
			_ = Receive(inner, p2p.Conn{Stream: a}, credits, func(tx *stm.Tx, m topic.Item[[]byte]) error {
				all.Set(tx, all.Get(tx)+fmt.Sprintf("%s after %d lost;", m.Value, m.Missed))
				return nil
			})
			return nil
		})
		err := watch(ctx)
		cancel()
		return err
	})
	return strings.Split(strings.TrimSuffix(all.Load(ctx), ";"), ";"), err
}

func publish(ctx context.Context, t *topic.Topic[[]byte], every time.Duration, words ...string) error {
	for _, w := range words {
		err := stm.Do(ctx, func(tx *stm.Tx) error { _, err := t.Put(tx, []byte(w)); return err })
		if err := errors.Join(err, env.Sleep(ctx, every)); err != nil {
			return err
		}
	}
	return nil
}

// Who publishes never waits; who is too slow is told what it has missed.
func Example() {
	rep := sim.Run(1, func(ctx context.Context) error {
		t := topic.New[[]byte](8)
		heard, err := hearing(ctx, t, 2, func(ctx context.Context) error {
			return errors.Join(
				publish(ctx, t, 10*time.Millisecond, "one", "two"),
				publish(ctx, t, 0, "three", "four", "five", "six", "seven", "eight"), // in one moment: there are two credits
				env.Sleep(ctx, time.Second),
			)
		})
		fmt.Println(strings.Join(heard, "\n"))
		return err
	})
	fmt.Println(rep.Err)
	// Output:
	// one after 0 lost
	// two after 0 lost
	// three after 0 lost
	// four after 0 lost
	// six after 1 lost
	// seven after 0 lost
	// eight after 0 lost
	// <nil>
}

// A message that is too large counts as missed, and takes no credit.
func TestOversize(t *testing.T) {
	rep := sim.Run(1, func(ctx context.Context) error {
		tp := topic.New[[]byte](8)
		heard, err := hearing(ctx, tp, 1, func(ctx context.Context) error {
			return errors.Join(publish(ctx, tp, time.Second, strings.Repeat("x", BytesMax+1), "small"))
		})
		require.Equal(t, []string{"small after 1 lost"}, heard)
		return err
	})
	require.NoError(t, rep.Err)
}

// A closed topic ends the session; so does Done.
func TestEnds(t *testing.T) {
	rep := sim.Run(1, func(ctx context.Context) error {
		tp := topic.New[[]byte](8)
		sub, err := stm.Query(ctx, func(tx *stm.Tx) *topic.Subscription[[]byte] { defer tp.Close(tx); return tp.Subscribe(tx, 3) })
		if err != nil {
			return err
		}
		a, b := p2ptest.Pipe(ctx)
		c, d := p2ptest.Pipe(ctx)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("receive", func(ctx context.Context) error {
				_ = Receive(ctx, p2p.Conn{Stream: a}, 1, func(*stm.Tx, topic.Item[[]byte]) error { return nil })
				return nil
			})
			s.Go("done", func(ctx context.Context) error {
				idle, s := newInitiator(ctx, p2p.Conn{Stream: c})
				return errors.Join(idle.Done(), s.Close(time.Second))
			})
			if err := Serve(ctx, p2p.Conn{Stream: b}, sub); !errors.Is(err, prop.ErrClosed) {
				return fmt.Errorf("ended by %v", err)
			}
			return Serve(ctx, p2p.Conn{Stream: d}, sub)
		})
	})
	require.NoError(t, rep.Err)
	require.ErrorContains(t, Receive(context.Background(), p2p.Conn{}, 0, nil), "0 credits")
}
