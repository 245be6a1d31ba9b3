package blockfetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// growing is a chain that a client follows while it grows.
type growing struct{ chain, sent *stm.Var[chain.Fragment] }

func (g growing) Intersect(tx *stm.Tx, ps []chain.Point) (chain.Point, bool) { return ps[0], true }

func (g growing) Next(tx *stm.Tx) (chain.Step, error) {
	now, sent := g.chain.Get(tx), g.sent.Get(tx)
	if now.Len() == sent.Len() {
		return chain.Step{}, stm.ErrRetry
	}
	h := now.At(sent.Len())
	sent, _ = sent.Append(h)
	g.sent.Set(tx, sent)
	return chain.Step{Header: h, To: h.Point(), Tip: now.Tip()}, nil
}

// While bodies come as fast as a line of 10 MB/s carries them, a new header on the same connection waits for one turn of theirs at most: 16 KiB.
func TestHeaderBesideBulk(t *testing.T) {
	const latency, rate, turn, count, bytes = time.Millisecond, 10_000_000, 16 << 10, 100, 200_000
	longest := time.Duration(0)
	rep := sim.Run(1, func(ctx context.Context) error {
		bodies := blocksOf(0, slices.Repeat([][]byte{make([]byte, bytes)}, count)...)
		us, link := newNode(), simnet.NewLink(ctx, simnet.Config{Latency: latency, BytesPerSecond: rate})
		ctx, stop := env.WithCancelCause(ctx)
		follow := chainsync.ClientConfig{Candidates: chainsync.NewCandidates(), Selection: func(*stm.Tx) chain.Fragment { return chain.NewFragment(genesis()) }, K: 1 << 20,
			Check: func(context.Context, *chain.Header) error { return nil }}
		heads := growing{stm.NewVar(chain.NewFragment(genesis())), stm.NewVar(chain.NewFragment(genesis()))}
		fetches := client(us.config())
		return registry.Run(env.WithoutCancel(ctx), func(_ context.Context, s *registry.Scope) error {
			s.Go("decide", func(context.Context) error { _ = fetches.Run(ctx); return nil })
			for _, talk := range []struct {
				mine, theirs func(context.Context, p2p.Conn) error
			}{
				{fetches.Fetch, serving(source(bodies))},
				{func(ctx context.Context, c p2p.Conn) error { return chainsync.Follow(ctx, c, follow) },
					func(ctx context.Context, c p2p.Conn) error { return chainsync.Serve(ctx, c, heads) }},
			} {
				a, b := link.Pipe()
				s.Go("client", func(context.Context) error { _ = talk.mine(ctx, p2p.Conn{Peer: "0", Stream: a}); return nil })
				s.Go("server", func(context.Context) error { _ = talk.theirs(ctx, p2p.Conn{Stream: b}); return nil })
			}
			defer stop(errEnough)
			if err := errors.Join(us.offer(ctx, "0", fragment(bodies)), env.Sleep(ctx, 20*time.Millisecond)); err != nil { // both sessions have begun
				return err
			}
			for _, b := range blocks(count, 1) {
				said := env.Now(ctx)
				if err := stm.Do(ctx, func(tx *stm.Tx) error {
					f, err := heads.chain.Get(tx).Append(b.Header)
					heads.chain.Set(tx, f)
					return err
				}); err != nil {
					return err
				}
				if err := stm.Do(ctx, func(tx *stm.Tx) error {
					f, ok := follow.Candidates.Of(tx, "0")
					tx.Check(ok && f.Tip() == b.Header.Tip())
					return nil
				}); err != nil {
					return err
				}
				longest = max(longest, env.Now(ctx).Sub(said))
				if err := env.Sleep(ctx, 7*time.Millisecond); err != nil {
					return err
				}
			}
			if n, _ := us.deliveries(ctx); n < 30 || n == count {
				return fmt.Errorf("%d bodies came meanwhile", n)
			}
			return nil
		})
	})
	require.NoError(t, rep.Err)
	t.Log("the longest:", longest)
	require.LessOrEqual(t, longest, latency+(turn+256)*time.Second/rate) // its own bytes too
	require.Greater(t, longest, latency+turn/2*time.Second/rate, "there was nothing to wait for")
}
