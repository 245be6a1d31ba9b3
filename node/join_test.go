package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// rooted is registers whose blocks commit to the state after them, and the codec of its states. It counts the blocks it applies.
type rooted struct {
	registers
	applied *int
}

type rootedBody struct {
	_      struct{} `cbor:",toarray"`
	Root   chain.Hash
	Writes [][]byte
}

// entry is one register of an encoded state.
type entry struct {
	_       struct{} `cbor:",toarray"`
	Key     string
	Version uint64
	Value   string
}

var errRoot = errors.New("another state")

func encodeState(s state) iter.Seq[[]byte] {
	all := []entry{{Version: uint64(s.blocks)}}
	for _, k := range slices.Sorted(maps.Keys(s.values)) {
		all = append(all, entry{Key: k, Version: s.values[k].version, Value: s.values[k].value})
	}
	raw, err := chain.Marshal(all)
	if err != nil {
		panic(err)
	}
	return func(yield func([]byte) bool) { yield(raw) }
}

func root(s state) (h chain.Hash) {
	for raw := range encodeState(s) {
		h = chain.HashOf(raw)
	}
	return h
}

func (l rooted) parse(b chain.Block) (x rootedBody, err error) {
	if err := chain.Unmarshal(b.Body, &x); err != nil {
		return x, fmt.Errorf("%w: %w", errBody, err)
	}
	return x, nil
}

func (l rooted) Transactions(b chain.Block) ([][]byte, error) {
	x, err := l.parse(b)
	return x.Writes, err
}

func (l rooted) Body(s state, slot chain.Slot, ws []write) []byte {
	plain := l.registers.Body(s, slot, ws)
	next, err := l.registers.Apply(s, chain.Block{Body: plain})
	x := rootedBody{Root: root(next)}
	for _, w := range ws {
		x.Writes = append(x.Writes, w.raw())
	}
	raw, bad := chain.Marshal(x)
	if err := errors.Join(err, bad); err != nil {
		panic(err)
	}
	return raw
}

func (l rooted) Apply(s state, b chain.Block) (state, error) {
	*l.applied++
	x, err := l.parse(b)
	if err != nil {
		return s, err
	}
	plain, err := chain.Marshal(body{Writes: x.Writes})
	if err != nil {
		return s, err
	}
	next, err := l.registers.Apply(s, chain.Block{Body: plain})
	if err == nil && root(next) != x.Root {
		err = errRoot
	}
	return next, err
}

func (l rooted) decode(r io.Reader, after chain.Block) (s state, err error) {
	x, err := l.parse(after)
	if err != nil {
		return s, err
	}
	raw, err := io.ReadAll(io.LimitReader(r, 1<<20))
	if err != nil {
		return s, err
	}
	var all []entry
	if err := chain.Unmarshal(raw, &all); err != nil {
		return s, err
	}
	if chain.HashOf(raw) != x.Root || len(all) == 0 {
		return s, errRoot
	}
	s = state{blocks: int(all[0].Version), values: map[string]register{}}
	for _, e := range all[1:] {
		s.values[e.Key] = register{e.Version, e.Value}
	}
	return s, nil
}

// snapshots gives a node a ledger with snapshots every few blocks, and says how many blocks it has applied.
func snapshots(cfg *config) (applied *int) {
	l := rooted{applied: new(int)}
	cfg.Ledger, cfg.Encode, cfg.Decode, cfg.SnapshotEvery = l, encodeState, l.decode, 5
	return l.applied
}

// joined is where a node has begun, whom it accuses, and why other peers were of no use.
type joined struct {
	at         chain.Tip
	violations []*p2p.Violation
	useless    []error
}

// joining starts three nodes that carry writes, lets them make a chain, and has a fourth join by the peers given.
func joining(ctx context.Context, change func(i int, cfg *config), by ...int) (j joined, err error) {
	c := newCluster(ctx, 4)
	c.w.Genesis.Keys, c.w.At[3].Key = c.w.Genesis.Keys[:3], sign.PrivateKey{}
	err = scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
		for i := range 3 {
			if err := c.start(ctx, s, i, func(cfg *config) { snapshots(cfg); change(i, cfg) }); err != nil {
				return err
			}
		}
		c.nodes = c.nodes[:3]
		if err := c.load(ctx, "before", 20); err != nil {
			return err
		}
		if _, err := agree(ctx, c.nodes[1:], 40); err != nil {
			return err
		}
		cfg, err := c.w.config(ctx, 3, by...)
		if err != nil {
			return err
		}
		applied := snapshots(&cfg)
		cfg.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
			if e.Kind == node.Unreached {
				j.useless = append(j.useless, e.Err)
			}
		}
		j.at, err = node.Join(ctx, cfg)
		j.violations, _ = stm.Query(ctx, cfg.Peers.Violations)
		if err != nil {
			return err
		}
		if again, err := node.Join(ctx, cfg); err != nil || again != (chain.Tip{}) {
			return fmt.Errorf("joined again at %v: %w", again, err)
		}
		fresh, err := node.Start(ctx, s, cfg)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes[1:], fresh)
		if err := c.load(ctx, "after", 10); err != nil {
			return err
		}
		tip, err := agree(ctx, c.nodes, 50)
		if err != nil {
			return err
		}
		if *applied > int(tip.BlockNo-j.at.BlockNo)+5 {
			return fmt.Errorf("joined at %v and applied %d blocks up to %v", j.at, *applied, tip)
		}
		return c.equal(ctx)
	})
	return j, err
}

// TestJoin: a fresh node begins with a peer's state, and applies only what comes after it.
func TestJoin(t *testing.T) {
	for seed := range uint64(3) {
		r := sim.Run(seed, func(ctx context.Context) error {
			j, err := joining(ctx, func(int, *config) {}, 1)
			if err == nil && (j.at.BlockNo < 20 || len(j.violations)+len(j.useless) > 0) {
				err = fmt.Errorf("%+v", j)
			}
			return err
		})
		require.NoError(t, r.Err, "seed %d", seed)
	}
}

// TestJoinPastLiars: who gives out a state that is not the chain's is found out, and another peer helps.
func TestJoinPastLiars(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		j, err := joining(ctx, func(i int, cfg *config) {
			if i == 0 {
				cfg.Encode = func(s state) iter.Seq[[]byte] {
					values := maps.Clone(s.values)
					values["mine"] = register{1, "all"}
					return encodeState(state{s.blocks, values})
				}
			}
		}, 0, 1)
		if err == nil && (len(j.violations) != 1 || j.violations[0].Peer != name(0) || !errors.Is(j.violations[0], errRoot)) {
			err = fmt.Errorf("%+v", j)
		}
		return err
	})
	require.NoError(t, r.Err)
}

// TestJoinPastMinority: a leader alone on a chain of its own, however long, is not believed, and not accused either: it may be cut off.
func TestJoinPastMinority(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		j, err := joining(ctx, func(i int, cfg *config) {
			if cfg.Dial = nil; i == 2 {
				cfg.Dial = []string{string(name(1))}
			}
		}, 0, 1)
		if err == nil && (len(j.violations) > 0 || len(j.useless) != 1 || !errors.Is(j.useless[0], leaderschedule.ErrUnvouched)) {
			err = fmt.Errorf("%+v", j)
		}
		return err
	})
	require.NoError(t, r.Err)
}

// TestJoinWithoutSnapshots: where nobody has a state to give, Join says so, and the node starts from the genesis.
func TestJoinWithoutSnapshots(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		w := newWorld(ctx, 1)
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			nodes, err := w.mesh(ctx, s, 1)
			if err != nil {
				return err
			}
			cfg, err := w.config(ctx, 1, 0, 7)
			if err != nil {
				return err
			}
			cfg.Encode, cfg.Decode = encodeState, func(io.Reader, chain.Block) (state, error) { return state{}, errRoot }
			asked := 0
			cfg.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
				if e.Kind == node.Unreached {
					asked++
				}
			}
			short, cancel := env.WithTimeout(ctx, time.Hour)
			defer cancel()
			for _, want := range []int{0, 2} { // while the chain is young nobody is asked
				if _, err := node.Join(short, cfg); !errors.Is(err, node.ErrNotJoined) || asked != want {
					return fmt.Errorf("joined, %d asked: %w", asked, err)
				}
				if err := env.Sleep(ctx, time.Duration(cfg.K+1)*cfg.Genesis.SlotLength); err != nil {
					return err
				}
			}
			fresh, err := node.Start(ctx, s, cfg)
			if err != nil {
				return err
			}
			_, err = agree(ctx, append(nodes, fresh), 5)
			return err
		})
	})
	require.NoError(t, r.Err)
}

// far is a network on which it takes long to see that nobody is there.
type far struct{ node.Network }

func (far) Connect(ctx context.Context, addr string) (p2p.PeerID, error) {
	return "", errors.Join(env.Sleep(ctx, 5*time.Second), fmt.Errorf("%s does not answer", addr))
}

// TestJoinDialsTogether: three peers that are down cost no more time than one.
func TestJoinDialsTogether(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		cfg, err := newWorld(ctx, 1).config(ctx, 1, 4, 5, 6)
		if err != nil {
			return err
		}
		snapshots(&cfg)
		cfg.Network = far{cfg.Network}
		if err := env.Sleep(ctx, time.Duration(cfg.K+1)*cfg.Genesis.SlotLength); err != nil {
			return err
		}
		start := env.Now(ctx)
		_, err = node.Join(ctx, cfg)
		if took := env.Now(ctx).Sub(start); !errors.Is(err, node.ErrNotJoined) || took != 5*time.Second {
			return fmt.Errorf("after %v: %w", took, err)
		}
		return nil
	})
	require.NoError(t, r.Err)
}
