package advertise

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func samples() []table.Message {
	return []table.Message{&MsgRequest{IDs: []chain.Hash{{1}, {2}}}, &MsgBody{Body: []byte("body")}, &MsgEnd{}, &MsgDone{}}
}

func TestGolden(t *testing.T) {
	zeros := "00000000000000000000000000000000000000000000000000000000000000"
	p2ptest.Golden(t, samples(), "00000047008182582001"+zeros+"582002"+zeros, "000000070181"+"44626f6479", "0000000102", "0000000103")
}

func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "advertise", Unexported: true})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func TestHostile(t *testing.T) { p2ptest.HostileSuite(t, Protocol(), samples()...) }

func FuzzMessages(f *testing.F) { p2ptest.FuzzMessages(f, Protocol(), samples()...) }

func TestLargestMessagesFit(t *testing.T) {
	p2ptest.Fits(t, Protocol(), &MsgRequest{IDs: make([]chain.Hash, RequestMax)}, "Idle")
	p2ptest.Fits(t, Protocol(), &MsgBody{Body: make([]byte, BodyBytesMax)}, "Bodies")
}

// shelf is a set of bodies.
type shelf struct {
	bodies *stm.Var[persist.Trie[chain.Hash, []byte]]
	from   []p2p.PeerID // who brought them
}

func newShelf(bodies ...[]byte) *shelf {
	var all persist.Trie[chain.Hash, []byte]
	for _, b := range bodies {
		all = all.Set(chain.HashOf(b), b)
	}
	return &shelf{bodies: stm.NewVar(all)}
}

func (s *shelf) Body(tx *stm.Tx, id chain.Hash) ([]byte, bool) { return s.bodies.Get(tx).Get(id) }

func (s *shelf) client(hedge time.Duration) *Client {
	c, err := NewClient(Config{
		Has: func(tx *stm.Tx, id chain.Hash) bool { _, ok := s.Body(tx, id); return ok },
		Take: func(tx *stm.Tx, from p2p.PeerID, id chain.Hash, body []byte) error {
			s.bodies.Set(tx, s.bodies.Get(tx).Set(id, body))
			tx.OnCommit(func() { s.from = append(s.from, from) })
			return nil
		},
		HedgeAfter: hedge,
	})
	if err != nil {
		panic(err)
	}
	return c
}

func (s *shelf) holds(ctx context.Context, n int) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(s.bodies.Get(tx).Len() >= n); return nil })
}

// fetching lets a node hear from each of some peers, at once, of all the bodies, and fetch until watch returns.
func fetching(ctx context.Context, c *Client, bodies [][]byte, watch func(ctx context.Context) error, peers ...func(ctx context.Context, c p2p.Conn) error) (ended []error, err error) {
	inner, cancel := env.WithCancelCause(ctx)
	ended = make([]error, len(peers))
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for i, serve := range peers {
			a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Duration(i+1) * time.Millisecond}).Pipe()
			p := c.Peer()
			err := stm.Do(ctx, func(tx *stm.Tx) error {
				for _, body := range bodies {
					p.Heard(tx, chain.HashOf(body))
				}
				return nil
			})
			if err != nil {
				return err
			}
			s.Go("serve", func(context.Context) error { _ = serve(inner, p2p.Conn{Stream: b}); return nil })
			s.Go("fetch", func(context.Context) error {
				ended[i] = p.Fetch(inner, p2p.Conn{Peer: p2p.PeerID(fmt.Sprint("peer ", i)), Stream: a})
				return nil
			})
		}
		err := watch(ctx)
		cancel(errEnough)
		return err
	})
	return ended, err
}

var errEnough = errors.New("the test has seen enough")

func from(src Source) func(ctx context.Context, c p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, src) }
}

// silent takes requests and never answers.
func silent(ctx context.Context, c p2p.Conn) error {
	s := p2p.NewSession(ctx, Protocol(), table.Responder, c)
	for {
		if _, err := s.Recv(); err != nil {
			return err
		}
		if _, err := p2p.Wait(ctx, s, stm.Retry[bool]); err != nil {
			return err
		}
	}
}

func some(n int) (bodies [][]byte) {
	for i := range n {
		bodies = append(bodies, fmt.Append(nil, "body ", i))
	}
	return bodies
}

// Two peers have a body. The first that is asked keeps silent, so after a while the other is asked too.
func Example() {
	rep := sim.Run(1, func(ctx context.Context) error {
		ours, bodies := newShelf(), some(1)
		start := env.Now(ctx)
		_, err := fetching(ctx, ours.client(50*time.Millisecond), bodies, func(ctx context.Context) error {
			err := ours.holds(ctx, 1)
			fmt.Println("here after", env.Now(ctx).Sub(start), "from", ours.from[0])
			return err
		}, silent, from(newShelf(bodies...)))
		return err
	})
	fmt.Println(rep.Err)
	// Output:
	// here after 54ms from peer 1
	// <nil>
}

// Every body comes once, however many peers have it, and the peers share the work.
func TestOncePerBody(t *testing.T) {
	for seed := range uint64(long.N(5, 1000)) {
		const n = 300
		ours, theirs, bodies := newShelf(), newShelf(some(n)...), some(n)
		rep := sim.Run(seed, func(ctx context.Context) error {
			_, err := fetching(ctx, ours.client(time.Second), bodies, func(ctx context.Context) error { return ours.holds(ctx, n) },
				from(theirs), from(theirs), from(theirs), from(newShelf()))
			return err
		})
		require.NoError(t, rep.Err, "seed %d", seed)
		require.Len(t, ours.from, n)
		share := map[p2p.PeerID]int{}
		for _, p := range ours.from {
			share[p]++
		}
		require.Len(t, share, 3, "seed %d: %v", seed, share)
	}
}

// A peer that brings something else is at fault, whatever came before stays.
func TestHostileServer(t *testing.T) {
	bodies := some(3)
	for name, says := range map[string][][]byte{
		"not asked for": {bodies[0], []byte("spam")}, "twice": {bodies[0], bodies[0]}, "out of order": {bodies[1], bodies[0]},
	} {
		t.Run(name, func(t *testing.T) {
			ours := newShelf()
			rep := sim.Run(1, func(ctx context.Context) error {
				ended, err := fetching(ctx, ours.client(0), bodies, func(ctx context.Context) error { return env.Sleep(ctx, time.Second) },
					func(ctx context.Context, c p2p.Conn) error {
						s := p2p.NewSession(ctx, Protocol(), table.Responder, c)
						_, err := s.Recv()
						for _, b := range says {
							err = errors.Join(err, s.Send(&MsgBody{Body: b}))
						}
						return errors.Join(err, s.Close(time.Minute))
					})
				var v *p2p.Violation
				if !errors.As(ended[0], &v) || v.Kind != p2p.Invalid {
					err = errors.Join(err, fmt.Errorf("ended by %v", ended[0]))
				}
				return err
			})
			require.NoError(t, rep.Err)
			require.Len(t, ours.from, 1)
		})
	}
}

// A session that is lost takes nothing with it: what it still owed is asked for again, of the same peer.
func TestNextSession(t *testing.T) {
	bodies := some(100)
	ours, theirs := newShelf(), newShelf(bodies...)
	rep := sim.Run(1, func(ctx context.Context) error {
		c := ours.client(time.Hour)
		p := c.Peer()
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			for _, b := range bodies {
				p.Heard(tx, chain.HashOf(b))
			}
			return nil
		})
		if err != nil {
			return err
		}
		for _, serve := range []func(context.Context, p2p.Conn) error{silent, from(theirs)} {
			a, b := p2ptest.Pipe(ctx)
			short, cancel := env.WithTimeout(ctx, time.Second)
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				s.Go("serve", func(context.Context) error { _ = serve(short, p2p.Conn{Stream: b}); return nil })
				_ = p.Fetch(short, p2p.Conn{Stream: a})
				return nil
			})
			cancel()
			if err != nil {
				return err
			}
		}
		return ours.holds(ctx, len(bodies))
	})
	require.NoError(t, rep.Err)
}

func TestConfigIsChecked(t *testing.T) {
	_, err := NewClient(Config{Has: func(*stm.Tx, chain.Hash) bool { return true }})
	require.ErrorContains(t, err, "Config.Take")
}

// A peer whose bodies always come from elsewhere first is never asked, and must not fill up.
func TestSettledAdvertisementsMakeRoom(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		has := stm.NewVar(false)
		c, err := NewClient(Config{
			Has:  func(tx *stm.Tx, id chain.Hash) bool { return id == chain.Hash{1} && has.Get(tx) },
			Take: func(*stm.Tx, p2p.PeerID, chain.Hash, []byte) error { return nil },
		})
		require.NoError(t, err)
		p := c.Peer()
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			for range AdsMax {
				p.Heard(tx, chain.Hash{1})
			}
			has.Set(tx, true)
			return nil
		}))
		short, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			a, _ := p2ptest.Pipe(ctx)
			s.Go("fetch", func(context.Context) error { _ = p.Fetch(short, p2p.Conn{Stream: a}); return nil })
			return stm.Do(short, func(tx *stm.Tx) error { p.Heard(tx, chain.Hash{2}); return nil })
		})
	}).Err)
}

// A session that is cancelled while Take waits for room leaves that body to the next session.
func TestCancelledTakeIsAskedAgain(t *testing.T) {
	bodies := some(2)
	ours, theirs := newShelf(), newShelf(bodies...)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		c := ours.client(0)
		p, keep := c.Peer(), c.cfg.Take
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
			for _, b := range bodies {
				p.Heard(tx, chain.HashOf(b))
			}
			return nil
		}))
		for _, room := range []bool{false, true} {
			c.cfg.Take = func(tx *stm.Tx, from p2p.PeerID, id chain.Hash, body []byte) error {
				tx.Check(room)
				return keep(tx, from, id, body)
			}
			a, b := p2ptest.Pipe(ctx)
			short, cancel := env.WithTimeout(ctx, time.Second)
			require.NoError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				s.Go("serve", func(context.Context) error { _ = Serve(short, p2p.Conn{Stream: b}, theirs); return nil })
				_ = p.Fetch(short, p2p.Conn{Stream: a})
				return nil
			}))
			cancel()
		}
		return nil
	}).Err)
	require.Len(t, ours.from, len(bodies))
}

func TestEmptyBodyIsServed(t *testing.T) {
	ours, bodies := newShelf(), [][]byte{nil}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		wait := func(ctx context.Context) error { return env.Sleep(ctx, time.Second) }
		_, err := fetching(ctx, ours.client(0), bodies, wait, from(newShelf(bodies...)))
		return err
	}).Err)
	require.Len(t, ours.from, 1)
}
