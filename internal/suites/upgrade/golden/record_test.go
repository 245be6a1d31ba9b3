package golden

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	recordingSuffix = ".gob.gz"
	rulesInfix      = ".rules" // between the protocol and a positive version, in the name of a file
	witness         = 1        // the node whose facts and decisions are recorded
	latency         = 100 * time.Millisecond
)

// recording is a run with a failed member, a change of weights and snapshots, which ends in a crash.
type recording struct {
	Start, End time.Time
	Rules      uint32 // their version
	Height     uint64 // that all nodes have reached
	States     map[uint64]chain.Hash
	Stores     [size][]store.Entry

	// A log protocol has none of these.
	Facts     []sentFact
	Bodies    map[chain.Hash][]byte
	Decisions [][]byte
	Observed  uint64 // the height that the facts alone lead to
}

type sentFact struct {
	At  time.Time
	Raw []byte
}

func TestRecord(t *testing.T) {
	if *recordTo == "" {
		t.Skip("needs -record")
	}
	save(t, "samples.txt", encodeSamples(samples(t)))
	for name, p := range protocols() {
		for version := range newestRules(p) + 1 {
			file := name
			if version > 0 {
				file = fmt.Sprint(name, rulesInfix, version)
			}
			t.Run(file, func(t *testing.T) { save(t, file+recordingSuffix, newRecording(t, p, version).encode(t)) })
		}
	}
}

func newRecording(t *testing.T, p host.Protocol, version uint32) *recording {
	r := &recording{Rules: version, States: map[uint64]chain.Hash{}, Bodies: map[chain.Hash][]byte{}}
	simulate(t, func(ctx context.Context) error { return r.record(ctx, p) })
	if _, traits := p.Describe(); !traits.Log {
		r.Observed = r.observe(t, p)
		require.Positive(t, r.Observed)
	}
	t.Logf("%d facts lead to height %d of %d", len(r.Facts), r.Observed, r.Height)
	return r
}

func newestRules(p host.Protocol) uint32 {
	_, traits := p.Describe()
	return traits.Version
}

func setRules(c *host.Config, floor, ready, ceiling uint32) {
	c.Versions.Floor = floor
	c.Versions.Ready = ready
	c.Versions.Ceiling = &ceiling
}

func simulate(t *testing.T, scenario func(context.Context) error) {
	t.Helper()
	require.NoError(t, sim.Run(1, scenario).Err)
}

// beside runs background for as long as main runs.
func beside(ctx context.Context, background, main func(context.Context) error) error {
	finished := errors.New("finished")
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("background", background)
		return cmp.Or(main(ctx), finished)
	})
	if errors.Is(err, finished) {
		return nil
	}
	return err
}

// runCluster runs the members on the recorded stores, and then records those again.
func (r *recording) runCluster(ctx context.Context, p host.Protocol, test func(context.Context, *assure.Network) error) (err error) {
	var stores [size]store.Store
	for i := range stores {
		if stores[i], err = storeOf(ctx, r.Stores[i]); err != nil {
			return err
		}
	}
	cluster := assure.Cluster{Protocol: p, Members: size, Latency: latency, Configure: func(node int, c *host.Config) {
		blame := c.Blame
		*c = r.configFor(node, stores[node])
		c.Blame = blame
		var ready uint32 // later starts must find the version in their stores
		if len(r.Stores[node]) == 0 {
			ready = r.Rules
		}
		setRules(c, 0, ready, r.Rules)
	}}
	err = cluster.Run(ctx, test)
	for i, st := range stores {
		r.Stores[i] = nil
		for entry, failure := range st.Scan(nil, nil) {
			r.Stores[i], err = append(r.Stores[i], entry), cmp.Or(err, failure)
		}
	}
	r.End = env.Now(ctx)
	return err
}

func storeOf(ctx context.Context, entries []store.Entry) (store.Store, error) {
	st, b := store.NewMemory(), new(store.Batch)
	for _, e := range entries {
		b.Put(e.Key, e.Value)
	}
	_, err := st.Apply(ctx, b, store.Durable)
	return st, err
}

// advance waits until all nodes are the given number of heights beyond all known states.
func (r *recording) advance(ctx context.Context, p host.Protocol, n *assure.Network, heights uint64) error {
	for height := range r.States {
		r.Height = max(r.Height, height)
	}
	r.Height += heights
	if _, traits := p.Describe(); traits.Log {
		for i := range heights {
			leader, err := n.Leader(ctx)
			if err == nil {
				_, err = leader.Propose(ctx, payload(r.Height+i))
			}
			if err != nil {
				return err
			}
		}
	}
	return n.Reach(ctx, r.Height)
}

func (r *recording) record(ctx context.Context, p host.Protocol) error {
	r.Start = env.Now(ctx)
	return r.runCluster(ctx, p, func(ctx context.Context, n *assure.Network) error {
		replica, err := stm.Query(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, witness) })
		if err != nil {
			return err
		}
		err = beside(ctx, func(ctx context.Context) error { return r.collectFacts(ctx, replica) }, func(ctx context.Context) error {
			return errors.Join(r.advance(ctx, p, n, 1), n.Stop(ctx, 0), env.Sleep(ctx, 4*time.Second), n.Start(ctx, 0), r.advance(ctx, p, n, changeHeight))
		})
		for height := uint64(1); height <= r.Height && err == nil && replica.Log() == nil; height++ {
			var decision []byte
			decision, err = replica.Decision(ctx, height)
			r.Decisions = append(r.Decisions, decision)
		}
		return err
	})
}

// collectFacts records the facts that a replica holds, and their bodies, until ctx ends.
func (r *recording) collectFacts(ctx context.Context, replica *host.Replica) error {
	type news struct {
		facts  []host.Signed
		cursor uint64
		bodies [][]byte
	}
	var cursor uint64
	var named []chain.Hash
	for {
		got, err := stm.Query(ctx, func(tx *stm.Tx) (n news) {
			n.facts, n.cursor = replica.Feed(tx, cursor)
			for _, hash := range named {
				if body, ok := replica.Body(tx, hash); ok && r.Bodies[hash] == nil {
					n.bodies = append(n.bodies, body)
				}
			}
			tx.Check(len(n.facts)+len(n.bodies) > 0)
			return n
		})
		if err != nil {
			return err
		}
		cursor = got.cursor
		for _, f := range got.facts {
			r.Facts, named = append(r.Facts, sentFact{env.Now(ctx), f.Raw}), append(named, f.Bodies...)
		}
		for _, body := range got.bodies {
			r.Bodies[chain.HashOf(body)] = body
		}
	}
}
