package blockfetch

import (
	"bytes"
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
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// share fetches a chain from three peers that all have it.
func share(plant func(c *Client) fetcher) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		all := blocks(100, 0)
		n := newNode()
		cfg := n.config()
		cfg.RangeMax, cfg.PatienceMax = 7, time.Minute
		c := client(cfg)
		if err := stm.Do(ctx, func(tx *stm.Tx) error { c.account.Set(tx, Account{Again: 1 << 40}); return nil }); err != nil { // a slow machine is no slow peer
			return err
		}
		ended, err := fetching(ctx, plant(c), func(ctx context.Context) error {
			for _, p := range []p2p.PeerID{"0", "1", "2"} {
				if err := n.offer(ctx, p, fragment(all)); err != nil {
					return err
				}
			}
			return n.selected(ctx, 100)
		}, serving(source(all)), serving(source(all)), serving(source(all)))
		for _, e := range ended {
			if !errors.Is(e, errEnough) {
				err = errors.Join(err, e)
			}
		}
		if count, most := n.deliveries(ctx); count != 100 || most != 1 {
			err = errors.Join(err, fmt.Errorf("%d blocks delivered, one of them %d times", count, most))
		}
		return err
	}
}

// Bodies of all sizes arrive as they are.
func TestBodySizes(t *testing.T) {
	const full = ChunkBytesMax
	var bodies [][]byte
	for i, n := range []int{0, 1, full - 1, full, full + 1, 0, 2 * full, 3*full + 7, chain.BodyBytesMax, 5} {
		bodies = append(bodies, bytes.Repeat([]byte{byte(i + 1)}, n))
	}
	all := blocksOf(0, bodies...)
	inBoth(t, func(ctx context.Context) error {
		n, wrong := newNode(), 0
		cfg := n.config()
		cfg.Deliver = func(ctx context.Context, b chain.Block) error {
			if !bytes.Equal(b.Body, bodies[b.Header.BlockNo()-1]) {
				wrong++
			}
			return n.deliver(ctx, b)
		}
		ended, err := fetching(ctx, client(cfg), func(ctx context.Context) error {
			return errors.Join(n.offer(ctx, "0", fragment(all)), n.selected(ctx, len(all)))
		}, serving(source(all)))
		if !errors.Is(ended[0], errEnough) || wrong > 0 {
			err = errors.Join(err, ended[0], fmt.Errorf("%d bodies are not what was sent", wrong))
		}
		return err
	})
}

// Peers share the work, and no body comes twice.
func TestPeersShare(t *testing.T) { inBoth(t, share(sound)) }

func sound(c *Client) fetcher { return c }

// spoilt changes each decision before it is carried out.
type spoilt struct {
	*Client
	plant func(d *decision)
}

func (c spoilt) Run(ctx context.Context) error {
	d := decision{c: c.Client}
	for {
		if err := c.step(ctx, func(tx *stm.Tx) *decision { d.decide(tx); c.plant(&d); return &d }); err != nil {
			return err
		}
	}
}

// A planted bug: if everything that is owed is taken for late, bodies come twice, and the test above notices.
func TestForgetfulIsCaught(t *testing.T) {
	forget := func(d *decision) {
		if d.ask != nil {
			d.ask.since = time.Time{}
		}
	}
	require.ErrorContains(t, sim.Run(1, share(func(c *Client) fetcher { return spoilt{c, forget} })).Err, "one of them")
}

func TestSameTraceTwice(t *testing.T) {
	hashes := map[uint64]uint64{}
	for i := range 300 {
		seed := uint64(i % 15)
		rep := sim.Run(seed, share(sound))
		require.NoError(t, rep.Err)
		require.Greater(t, rep.Steps, 100)
		if h, ok := hashes[seed]; ok {
			require.Equal(t, h, rep.Hash, "seed %d", seed)
		}
		hashes[seed] = rep.Hash
	}
	distinct := map[uint64]bool{}
	for _, h := range hashes {
		distinct[h] = true
	}
	require.Len(t, distinct, 15)
}

// A liar's session ends as a violation; nothing false is delivered, and an honest peer brings the blocks.
func TestLyingServer(t *testing.T) {
	const full = ChunkBytesMax
	small := blocks(4, 0)
	large := blocksOf(0, make([]byte, 2*full), small[1].Body, small[2].Body, small[3].Body)
	chunk := func(n int) table.Message { return &MsgChunk{Part: make([]byte, n)} }
	body := func(i int) table.Message { return &MsgChunk{Part: small[i].Body} }
	start, done := &MsgStartBatch{}, &MsgBatchDone{}
	for name, c := range map[string]struct {
		all  []chain.Block
		says []table.Message
	}{
		"another body":             {small, []table.Message{start, body(1)}},
		"a body of other size":     {small, []table.Message{start, chunk(1)}},
		"an empty body":            {small, []table.Message{start, chunk(0)}},
		"an empty batch":           {small, []table.Message{start, done}},
		"too few":                  {small, []table.Message{start, body(0), body(1), body(2), done}},
		"too many":                 {small, []table.Message{start, body(0), body(1), body(2), body(3), body(3)}},
		"the wrong order":          {small, []table.Message{start, body(0), body(2)}},
		"a short chunk":            {large, []table.Message{start, chunk(full), chunk(full - 1)}},
		"an empty chunk too early": {large, []table.Message{start, chunk(full), chunk(0)}},
		"a chunk too many":         {large, []table.Message{start, chunk(full), chunk(full), chunk(full)}},
		"a chunk too few":          {large, []table.Message{start, chunk(full), chunk(full), done}},
		"no end of a body":         {large, []table.Message{start, chunk(full), chunk(full), body(1)}},
	} {
		t.Run(name, func(t *testing.T) {
			all := c.all
			for seed := range uint64(5) {
				rep := sim.Run(seed, func(ctx context.Context) error {
					n := newNode()
					ended, err := fetching(ctx, client(n.config()), func(ctx context.Context) error {
						return errors.Join(
							n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Second),
							n.offer(ctx, "1", fragment(all)), env.Sleep(ctx, time.Second), n.selected(ctx, 4),
						)
					}, dictate(c.says...), serving(source(all)))
					var v *p2p.Violation
					if !errors.As(ended[0], &v) || v.Kind != p2p.Invalid || v.State != stateStreaming || v.Peer != "0" {
						err = errors.Join(err, fmt.Errorf("the liar's session ended by %v", ended[0]))
					}
					if !errors.Is(ended[1], errEnough) {
						err = errors.Join(err, fmt.Errorf("the honest session ended by %v", ended[1]))
					}
					if count, most := n.deliveries(ctx); count != 4 || most != 1 {
						err = errors.Join(err, fmt.Errorf("%d blocks delivered, one of them %d times", count, most))
					}
					return err
				})
				require.NoError(t, rep.Err)
			}
		})
	}
}

// A peer that stalls keeps nobody waiting beyond its patience, and is noticed by its own limit.
func TestStallingServer(t *testing.T) {
	all := blocks(20, 0)
	for name, says := range map[string][]table.Message{"at once": nil, "after one block": {&MsgStartBatch{}, &MsgChunk{Part: all[0].Body}}} {
		t.Run(name, func(t *testing.T) {
			rep := sim.Run(1, func(ctx context.Context) error {
				n := newNode()
				start := env.Now(ctx)
				ended, err := fetching(ctx, client(n.config()), func(ctx context.Context) error {
					err := errors.Join(n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Second), n.offer(ctx, "1", fragment(all)), n.selected(ctx, 20))
					if took := env.Now(ctx).Sub(start); took > 2*time.Second {
						err = errors.Join(err, fmt.Errorf("all blocks after %v", took))
					}
					return errors.Join(err, env.Sleep(ctx, 2*answerLimit))
				}, dictate(says...), serving(source(all)))
				var v *p2p.Violation
				if !errors.As(ended[0], &v) || v.Kind != p2p.Timeout {
					err = errors.Join(err, fmt.Errorf("the stalling session ended by %v", ended[0]))
				}
				return err
			})
			require.NoError(t, rep.Err)
		})
	}
}

// NoBlocks is no violation; the peer is asked again after RetryEvery, or at once when its candidate changes.
func TestNoBlocks(t *testing.T) {
	all := blocks(3, 0)
	rep := sim.Run(1, func(ctx context.Context) error {
		n := newNode()
		asked := 0
		empty := func(ctx context.Context, c p2p.Conn) error {
			s := p2p.NewSession(ctx, Protocol(), table.Responder, c)
			for {
				if _, err := s.Recv(); err != nil {
					return err
				}
				asked++
				if err := s.Send(&MsgNoBlocks{}); err != nil {
					return err
				}
			}
		}
		ended, err := fetching(ctx, client(n.config()), func(ctx context.Context) error {
			err := errors.Join(n.offer(ctx, "0", fragment(all[:2])), env.Sleep(ctx, 10*time.Second))
			if asked < 9 || asked > 11 {
				return fmt.Errorf("asked %d times in 10 s", asked)
			}
			before := asked
			err = errors.Join(err, n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, 20*time.Millisecond))
			if asked == before {
				return errors.New("not asked for the new candidate")
			}
			return err
		}, empty)
		if !errors.Is(ended[0], errEnough) {
			err = errors.Join(err, ended[0])
		}
		return err
	})
	require.NoError(t, rep.Err)
}

// A candidate with a block that is known to be invalid is its peer's fault.
func TestInvalidCandidate(t *testing.T) {
	all := blocks(5, 0)
	rep := sim.Run(1, func(ctx context.Context) error {
		n := newNode()
		ended, err := fetching(ctx, client(n.config()), func(ctx context.Context) error {
			return errors.Join(stm.Do(ctx, func(tx *stm.Tx) error {
				n.invalid.Set(tx, all[2].Header.Hash())
				return nil
			}), n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Second))
		}, serving(source(all)))
		var v *p2p.Violation
		if !errors.As(ended[0], &v) || v.Kind != p2p.Invalid || !errors.Is(v, errInvalid) {
			err = errors.Join(err, fmt.Errorf("ended by %v", ended[0]))
		}
		return err
	})
	require.NoError(t, rep.Err)
}

// asks is what peer "0" would be asked for.
func asks(t *testing.T, cfg Config) []*chain.Header {
	c := client(cfg)
	d := decision{c: c}
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		c.enter(tx, &fetch{client: c, peer: "0", at: stm.NewVar[*standing](nil)})
		d.decide(tx)
		return nil
	}))
	if d.ask == nil {
		return nil
	}
	return d.ask.run
}

// Nothing is asked for while there is nothing to gain.
func TestDecideDeclines(t *testing.T) {
	all, fork := blocks(10, 0), blocks(10, 1)
	ctx := context.Background()
	for name, c := range map[string]struct {
		ours, theirs []chain.Block
		have         []chain.Block
		want         int // blocks asked for; 0 is a wait
	}{
		"no better":            {all, all, nil, 0},
		"shorter":              {all, all[:5], nil, 0},
		"a fork as long":       {all, fork, nil, 0},
		"all bodies are here":  {all[:5], all, all, 0},
		"an extension":         {all[:5], all, all[:5], 5},
		"a longer fork":        {all[:5], fork, all[:5], 8},
		"the first are here":   {nil, all[:9], all[:4], 5},
		"one in the middle is": {nil, all[:5], all[2:3], 2},
		"the limit of a range": {nil, all, nil, 8},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode()
			require.NoError(t, n.offer(ctx, "0", fragment(c.theirs)))
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
				have := map[chain.Hash]int{}
				for _, b := range c.have {
					have[b.Header.Hash()]++
				}
				n.have.Set(tx, have)
				n.selection.Set(tx, fragment(c.ours))
				return nil
			}))
			cfg := n.config()
			cfg.RangeMax = 8
			got := asks(t, cfg)
			require.Len(t, got, c.want)
			for i := 1; i < len(got); i++ {
				require.Equal(t, got[i-1].Hash(), got[i].Prev(), "a run is consecutive")
			}
		})
	}
}

// What is asked of whom, and why not of the others, can be asked for.
func TestPeersTellWhy(t *testing.T) {
	all, n := blocks(3, 0), newNode()
	var told []Peer
	rep := sim.Run(1, func(ctx context.Context) (err error) {
		for _, x := range []struct {
			peer p2p.PeerID
			has  []chain.Block
		}{{"0", all}, {"1", all}, {"2", nil}} {
			err = errors.Join(err, n.offer(ctx, x.peer, fragment(x.has)))
		}
		c := client(n.config())
		err = errors.Join(err, stm.Do(ctx, func(tx *stm.Tx) error {
			for _, peer := range []p2p.PeerID{"2", "0", "1"} {
				c.enter(tx, &fetch{client: c, peer: peer, at: stm.NewVar[*standing](nil)})
			}
			d := decision{c: c}
			d.decide(tx)
			c.tell(tx, d.order)
			return nil
		}))
		if err == nil {
			told, err = stm.Query(ctx, c.Peers)
		}
		return err
	})
	require.NoError(t, rep.Err)
	require.Len(t, told, 3)
	require.Equal(t, Peer{ID: "0", Why: Asked, From: all[0].Header.Tip(), To: all[2].Header.Tip(), At: told[0].At}, told[0])
	require.Equal(t, told[0].At.Add(patienceMin), told[1].At, "when the other may be asked")
	require.Equal(t, []string{"1: others bring it", "2: no better chain"}, []string{told[1].String(), told[2].String()})
}

// The bytes of a request are bounded too, but one block is always allowed.
func TestBytesMax(t *testing.T) {
	all := blocks(10, 0) // six bytes each
	for bytesMax, want := range map[int]int{1: 1, 6: 1, 11: 1, 12: 2, 30: 5, 1000: 10} {
		n := newNode()
		require.NoError(t, n.offer(context.Background(), "0", fragment(all)))
		cfg := n.config()
		cfg.BytesMax = bytesMax
		require.Len(t, asks(t, cfg), want, "%d bytes", bytesMax)
	}
}

// Cancelled at whatever it waits for, Fetch ends and nothing is owed. fetching checks the second half.
func TestCancelFetch(t *testing.T) {
	all := blocks(3, 0)
	for name, c := range map[string]struct {
		serve   server
		deliver func(context.Context, chain.Block) error
		offer   []chain.Block
	}{
		"with nothing to fetch": {serving(source(all)), nil, nil},
		"in Busy":               {dictate(), nil, all},
		"in Streaming":          {dictate(&MsgStartBatch{}), nil, all},
		"in Deliver":            {serving(source(all)), func(ctx context.Context, _ chain.Block) error { return env.Sleep(ctx, time.Hour) }, all},
	} {
		t.Run(name, func(t *testing.T) {
			inBoth(t, func(ctx context.Context) error {
				n := newNode()
				cfg := n.config()
				if c.deliver != nil {
					cfg.Deliver = c.deliver
				}
				ended, err := fetching(ctx, client(cfg), func(ctx context.Context) error {
					return errors.Join(n.offer(ctx, "0", fragment(c.offer)), env.Sleep(ctx, 30*time.Millisecond))
				}, c.serve)
				if !errors.Is(ended[0], errEnough) || !errors.Is(ended[0], context.Canceled) {
					err = errors.Join(err, fmt.Errorf("ended by %v", ended[0]))
				}
				return err
			})
		})
	}
}

// A server whose range breaks off ends the session: half a range is not passed off as a whole one.
func TestServeBrokenRange(t *testing.T) {
	all := blocks(5, 0)
	rep := sim.Run(1, func(ctx context.Context) error {
		n := newNode()
		ended, err := fetching(ctx, client(n.config()), func(ctx context.Context) error {
			return errors.Join(n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Second))
		}, func(ctx context.Context, c p2p.Conn) error {
			err := Serve(ctx, c, source(slices.Clone(all[:3])))
			if !errors.Is(err, errNotHere) {
				panic(err)
			}
			return err
		})
		var v *p2p.Violation
		if errors.As(ended[0], &v) {
			err = errors.Join(err, v)
		}
		if count, _ := n.deliveries(ctx); count != 3 {
			err = errors.Join(err, fmt.Errorf("%d blocks delivered", count))
		}
		return err
	})
	require.NoError(t, rep.Err)
}

func TestConfig(t *testing.T) {
	for field, spoil := range map[string]func(*Config){
		"Selection": func(c *Config) { c.Selection = nil }, "Candidates": func(c *Config) { c.Candidates = nil },
		"Better": func(c *Config) { c.Better = nil }, "Has": func(c *Config) { c.Has = nil },
		"Invalid": func(c *Config) { c.Invalid = nil }, "Deliver": func(c *Config) { c.Deliver = nil },
		"RangeMax": func(c *Config) { c.RangeMax = -1 }, "BytesMax": func(c *Config) { c.BytesMax = -1 },
		"BulkPeers": func(c *Config) { c.BulkPeers = -1 }, "PatienceMax": func(c *Config) { c.PatienceMax = 1 },
		"RetryEvery": func(c *Config) { c.RetryEvery = -1 },
	} {
		cfg := newNode().config()
		spoil(&cfg)
		_, err := NewClient(cfg)
		require.ErrorContains(t, err, "Config."+field)
	}
}
