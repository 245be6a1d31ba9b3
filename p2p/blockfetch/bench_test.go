package blockfetch

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// crowd is a node's real chain selection, with real chainsync sessions to 20 peers that serve one chain as far as told says.
type crowd struct {
	all    []chain.Block
	whole  chain.Fragment
	told   *stm.Var[int]
	heads  *chainsync.Candidates
	ours   *chainsel.Chain[int]
	client *Client
	links  []*simnet.Link
}

const crowded = 20

type anything struct{}

func (anything) Apply(n int, _ chain.Block) (int, error) { return n + 1, nil }

// telling is the chain that one of the peers serves.
type telling struct {
	*crowd
	sent *stm.Var[int]
}

func (t telling) Intersect(_ *stm.Tx, ps []chain.Point) (chain.Point, bool) {
	return ps[len(ps)-1], true
}

func (t telling) Next(tx *stm.Tx) (chain.Step, error) {
	sent, told := t.sent.Get(tx), t.told.Get(tx)
	if sent == told {
		return chain.Step{}, stm.ErrRetry
	}
	t.sent.Set(tx, sent+1)
	h := t.whole.At(sent)
	return chain.Step{Header: h, To: h.Point(), Tip: t.whole.At(told - 1).Tip()}, nil
}

// Range serves the bodies: block i is made for slot i+1.
func (c *crowd) Range(_ context.Context, from, to chain.Point) iter.Seq2[chain.Block, error] {
	return func(yield func(chain.Block, error) bool) {
		for _, b := range c.all[from.Slot-1 : to.Slot] {
			if !yield(b, nil) {
				return
			}
		}
	}
}

func (c *crowd) candidates(tx *stm.Tx) iter.Seq2[p2p.PeerID, chain.Fragment] {
	return func(yield func(p2p.PeerID, chain.Fragment) bool) {
		for _, x := range c.heads.All(tx) {
			if !yield(x.Peer(), x.Fragment(tx)) {
				return
			}
		}
	}
}

func (c *crowd) peer(i int) p2p.PeerID { return p2p.PeerID(fmt.Sprintf("peer %02d", i)) }

// within runs f in a crowd of some blocks. Nothing is decided, and no body comes, but by f.
func within(b *testing.B, blocksMax int, f func(ctx context.Context, s *registry.Scope, c *crowd) error) {
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) (err error) {
		c := &crowd{all: blocks(blocksMax, 0), told: stm.NewVar(0), heads: chainsync.NewCandidates()}
		c.whole = fragment(c.all)
		if c.ours, err = chainsel.Open(ctx, s, chainsel.Config[int]{Genesis: genesis(), K: 2160, Ledger: anything{}, Store: store.NewMemory()}); err != nil {
			return err
		}
		selection := func(tx *stm.Tx) chain.Fragment { return c.ours.Selection(tx).Fragment }
		conduct, rtt := peers.NewLedger(peers.Config{}), map[p2p.PeerID]*keepalive.RTT{}
		c.client, err = NewClient(Config{
			Selection: selection, Candidates: c.candidates, Has: c.ours.Has, Invalid: c.ours.Invalid, Score: conduct.Score,
			Better: func(a, b chain.Tip) bool { return chainsel.Longest{}.Compare(a, b) > 0 },
			RTT:    func(tx *stm.Tx, p p2p.PeerID) (time.Duration, bool) { return rtt[p].Last(tx) },
			Deliver: func(ctx context.Context, b chain.Block) error {
				added, err := c.ours.AddBlock(ctx, b)
				if err == nil {
					_, err = added.Wait(ctx)
				}
				return err
			},
		})
		if err != nil {
			return err
		}
		cfg := chainsync.ClientConfig{Candidates: c.heads, Selection: selection, K: 2160, Check: func(context.Context, *chain.Header) error { return nil }}
		for i := range crowded {
			rtt[c.peer(i)] = keepalive.NewRTT()
			conduct.Credit(ctx, c.peer(i), 1)
			c.links = append(c.links, simnet.NewLink(ctx, simnet.Config{}))
			ours, theirs := c.links[i].Pipe()
			s.Go("follow", func(ctx context.Context) error {
				return chainsync.Follow(ctx, p2p.Conn{Peer: c.peer(i), Stream: ours}, cfg)
			})
			s.Go("tell", func(ctx context.Context) error {
				return chainsync.Serve(ctx, p2p.Conn{Stream: theirs}, telling{c, stm.NewVar(0)})
			})
		}
		if err := f(ctx, s, c); err != nil {
			return err
		}
		return errEnough
	})
	require.ErrorIs(b, err, errEnough)
}

// tell has all peers tell of so many blocks, and waits until they have.
func (c *crowd) tell(ctx context.Context, n int) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		c.told.Set(tx, n)
		return nil
	})
}

func (c *crowd) heard(ctx context.Context, n int) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		for i := range crowded {
			theirs, ok := c.heads.Of(tx, c.peer(i))
			tx.Check(ok && theirs.Len() == n)
		}
		return nil
	})
}

// BenchmarkDecide is one decision over 20 candidates.
func BenchmarkDecide(b *testing.B) {
	for _, x := range []struct {
		name   string
		blocks int
		owed   int // by the first of the peers, each another block; then the rest are told of them
	}{
		{"nothing is new", 0, 0}, {"a block is new", 1, 0}, {"a block is late", 1, 1}, {"a thousand are new", 1000, 0}, {"a thousand are new, three are busy", 1000, 3},
	} {
		b.Run("state="+strings.ReplaceAll(x.name, " ", "-"), func(b *testing.B) {
			within(b, 1001, func(ctx context.Context, s *registry.Scope, c *crowd) error {
				if err := c.tell(ctx, x.blocks); err != nil {
					return err
				}
				if err := c.heard(ctx, x.blocks); err != nil {
					return err
				}
				d := decision{c: c.client}
				if err := stm.Do(ctx, func(tx *stm.Tx) error {
					for i := range crowded {
						c.client.enter(tx, &fetch{client: c.client, peer: c.peer(i), at: stm.NewVar[*standing](nil)})
					}
					for range x.owed {
						d.decide(tx)
						c.client.tell(tx, d.order)
					}
					return nil
				}); err != nil {
					return err
				}
				b.ReportAllocs()
				for b.Loop() {
					if _, err := stm.Query(ctx, func(tx *stm.Tx) *fetch { d.decide(tx); return d.to }); err != nil {
						return err
					}
				}
				return nil
			})
		})
	}
}

// BenchmarkRead is what a decision cannot do without: reading 42 Vars in one transaction.
func BenchmarkRead(b *testing.B) {
	var vars []*stm.Var[*standing]
	for range 2*crowded + 2 {
		vars = append(vars, stm.NewVar(&standing{}))
	}
	for b.Loop() {
		_, _ = stm.Query(b.Context(), func(tx *stm.Tx) (n int) {
			for _, v := range vars {
				if v.Get(tx).asked == nil {
					n++
				}
			}
			return n
		})
	}
}

// BenchmarkDecideLive is a header that one of 20 peers tells of, 20,000 a second in all, while bodies are decided about and come: how many decisions that makes,
// how long they take, and how many are lost to a header that came meanwhile.
func BenchmarkDecideLive(b *testing.B) {
	const perSecond = 20_000
	within(b, b.N/crowded+1, func(ctx context.Context, s *registry.Scope, c *crowd) error {
		var runs, spent int64
		lost := stm.RecordContention(1)
		defer lost.Stop()
		s.Go("decide", func(ctx context.Context) error {
			d := decision{c: c.client}
			for {
				if err := decideTimed(ctx, &d, &runs, &spent); err != nil {
					return err
				}
			}
		})
		for i := range crowded {
			ours, theirs := c.links[i].Pipe()
			s.Go("fetch", func(ctx context.Context) error { return c.client.Fetch(ctx, p2p.Conn{Peer: c.peer(i), Stream: ours}) })
			s.Go("serve", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Stream: theirs}, c) })
		}
		b.ResetTimer()
		begun := env.Now(ctx)
		for n := range b.N/crowded + 1 {
			if err := env.Sleep(ctx, begun.Add(time.Duration(n)*time.Second*crowded/perSecond).Sub(env.Now(ctx))); err != nil {
				return err
			}
			if err := c.tell(ctx, n+1); err != nil {
				return err
			}
		}
		err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(int(c.ours.Tip(tx).BlockNo) == b.N/crowded+1); return nil })
		b.StopTimer()
		var aborted int64
		for _, x := range lost.Conflicts() {
			if strings.Contains(x.Transaction, "blockfetch.(*Client).step") {
				aborted += x.Lost
			}
		}
		b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "headers/s")
		b.ReportMetric(float64(runs)/b.Elapsed().Seconds(), "decisions/s")
		b.ReportMetric(float64(spent)/float64(runs), "ns/decision")
		b.ReportMetric(100*float64(aborted)/float64(runs), "%aborted")
		return err
	})
}

// decideTimed is a turn of Client.Run's loop, with two clocks.
func decideTimed(ctx context.Context, d *decision, runs, spent *int64) error {
	return d.c.step(ctx, func(tx *stm.Tx) *decision {
		begun := time.Now() //stmvet:ok each run is measured, also those that are lost
		d.decide(tx)
		*runs, *spent = *runs+1, *spent+int64(time.Since(begun)) //stmvet:ok the same
		return d
	})
}
