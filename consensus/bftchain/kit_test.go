package bftchain

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// words is a ledger whose state lists distinct words. Only Apply refuses the word "poison".
type words struct{}

func (words) Parse(raw []byte) (string, error) {
	if len(raw) == 0 || bytes.ContainsRune(raw, ' ') {
		return "", errors.New("not a word")
	}
	return string(raw), nil
}

func (words) Check(s []string, word string) ([]string, error) {
	if slices.Contains(s, word) {
		return nil, errors.New("repeated")
	}
	return append(slices.Clip(s), word), nil
}

func (words) Body(txs [][]byte) []byte { return bytes.Join(txs, []byte(" ")) }

func (words) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (l words) Apply(s []string, b chain.Block) (_ []string, err error) {
	for _, word := range strings.Fields(string(b.Body)) {
		if word == "poison" {
			return nil, errors.New("poisoned")
		}
		if s, err = l.Check(s, word); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (words) Encode(s []string) iter.Seq[[]byte] {
	return slices.Values([][]byte{[]byte(strings.Join(s, " "))})
}

func (words) Decode(r io.Reader, _ chain.Block) ([]string, error) {
	text, err := io.ReadAll(r)
	return strings.Fields(string(text)), err
}

// judging is words with a further rule in Apply.
type judging struct {
	words
	judge func(word string, slot chain.Slot) error
}

func (l judging) Apply(s []string, b chain.Block) ([]string, error) {
	for word := range strings.FieldsSeq(string(b.Body)) {
		if err := l.judge(word, b.Header.Slot()); err != nil {
			return nil, err
		}
	}
	return l.words.Apply(s, b)
}

type (
	wordConfig = Config[[]string, string]
	wordNode   = Node[[]string, string]
)

const (
	validators = 4
	follower   = validators // its number
)

func keyOf(node int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(node + 1)}) }

func genesisAt(start time.Time) chain.Genesis {
	g := chain.Genesis{Network: "words", Start: start.UTC().Truncate(time.Millisecond), SlotLength: time.Millisecond}
	for i := range validators {
		public := keyOf(i).Public()
		g.Keys = append(g.Keys, public[:])
	}
	return g
}

// network has four validators and a follower, which keep their stores between starts.
type network struct {
	*require.Assertions
	ctx     context.Context
	scope   *registry.Scope
	net     *simnet.Net
	configs [validators + 1]wordConfig
	nodes   [validators + 1]*wordNode
	stops   [validators + 1]func()
	files   process.MemoryFiles
	said    int // the number of words so far

	open     opener                   // nil for package bftchain
	dials    [validators + 1][]string // nil for all validators
	mayEnd   [validators + 1]bool     // the node's failure is none of the test
	ended    [validators + 1]func(*stm.Tx) error
	statuses [validators + 1]func(*stm.Tx) host.Status
}

func simulate(t *testing.T, p host.Protocol, slot time.Duration, script func(*network)) {
	for seed := range long.Seeds(1, 10) {
		report := sim.Run(seed, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				w := &network{Assertions: require.New(t), ctx: ctx, scope: s, net: simnet.New(simnet.Config{Latency: 10 * time.Millisecond})}
				w.files = process.MemoryFiles{}
				g := genesisAt(env.Now(ctx))
				g.SlotLength = slot
				for i := range w.configs {
					w.configs[i] = wordConfig{Protocol: p, Genesis: g, Ledger: words{}, Key: keyOf(i), Store: store.NewMemory(), SnapshotEvery: 3, Retain: 1 + 3*i}
				}
				w.configs[follower].Key = sign.PrivateKey{}
				script(w)
				return nil
			})
		}, sim.StepsMax(100_000_000))
		require.NoError(t, report.Err, "seed %d", seed)
	}
}

// opener starts a node. It returns the node, its status, and what runs it on the network.
type opener func(ctx context.Context, s *registry.Scope, i int, endpoint *simnet.Node) (running, error)

type running struct {
	*wordNode
	status func(*stm.Tx) host.Status
	serve  func(context.Context) error
}

func (w *network) openBFTChain(ctx context.Context, s *registry.Scope, i int, endpoint *simnet.Node) (running, error) {
	n, err := Open(ctx, s, w.configs[i])
	if err != nil {
		return running{}, err
	}
	return running{n, n.Replica.Status, func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: endpoint, Sessions: n.Sessions, Dial: w.dial(i)})
	}}, nil
}

func (w *network) dial(i int) []string {
	if w.dials[i] != nil {
		return w.dials[i]
	}
	return []string{"0", "1", "2", "3"}
}

func (w *network) start(nodes ...int) {
	for _, i := range nodes {
		w.NoError(w.tryStart(i), "node %d", i)
	}
}

func (w *network) tryStart(i int) error {
	open := w.open
	if open == nil {
		open = w.openBFTChain
	}
	var opened stm.Var[*running]
	life := registry.Fork(w.scope, fmt.Sprint("node ", i), func(ctx context.Context) (error, error) {
		endpoint, err := w.net.Join(ctx, p2p.PeerID(strconv.Itoa(i)), simnet.NodeConfig{Protocols: []string{}})
		if err != nil {
			return nil, err
		}
		defer endpoint.Leave()
		err = registry.Run(w.files.Mount(ctx), func(ctx context.Context, s *registry.Scope) error {
			n, err := open(ctx, s, i, endpoint)
			if err != nil {
				return err
			}
			opened.Store(ctx, &n)
			return n.serve(ctx)
		})
		if w.mayEnd[i] || opened.Load(ctx) == nil {
			return err, nil
		}
		return err, err // which ends the test, unless the node was stopped
	})
	w.ended[i] = func(tx *stm.Tx) error {
		err, _, _ := life.Poll(tx)
		return err
	}
	w.True(w.within(time.Minute, func(tx *stm.Tx) bool { return opened.Get(tx) != nil || w.ended[i](tx) != nil }), "node %d has not opened", i)
	n := opened.Load(w.ctx)
	if n == nil {
		return stm.Peek(w.ctx, w.ended[i])
	}
	w.nodes[i], w.statuses[i] = n.wordNode, n.status
	w.stops[i] = func() {
		life.Cancel(context.Canceled)
		ended, err := life.Wait(w.ctx)
		w.ErrorIs(errors.Join(ended, err), context.Canceled)
		w.configs[i].RequireState = true
	}
	return nil
}

func (w *network) stop(nodes ...int) {
	for _, i := range nodes {
		w.stops[i]()
	}
}

func (w *network) within(d time.Duration, holds func(*stm.Tx) bool) bool {
	end := env.Now(w.ctx).Add(d)
	held, err := stm.Query(w.ctx, func(tx *stm.Tx) bool {
		held := holds(tx)
		tx.Check(held || env.Reached(tx, end))
		return held
	})
	w.NoError(err, "%v", context.Cause(w.ctx))
	return held
}

func (w *network) pass(d time.Duration) { w.NoError(env.Sleep(w.ctx, d)) }

// say submits new words at a node, and waits until each is final there.
func (w *network) say(node, count int) {
	n := w.nodes[node]
	for range count {
		w.said++
		word := fmt.Sprint("word", w.said)
		_, err := n.Pool.Submit(w.ctx, []byte(word))
		w.NoError(err)
		w.await(node, word)
	}
}

// await waits until a word is final at a node.
func (w *network) await(node int, word string) {
	final := w.within(3*time.Minute, func(tx *stm.Tx) bool { return slices.Contains(w.nodes[node].Chain.Selection(tx).State, word) })
	w.True(final, "%s at node %d: %s", word, node, w.status(node).Explain(nil))
}

func (w *network) status(node int) host.Status { return stm.Peek(w.ctx, w.statuses[node]) }

func (w *network) traits() host.Traits {
	_, traits := w.configs[0].Protocol.Describe()
	return traits
}

// tune changes the configuration of all nodes.
func (w *network) tune(change func(*wordConfig)) {
	for i := range w.configs {
		change(&w.configs[i])
	}
}

func (w *network) state(node int) []string {
	return stm.Peek(w.ctx, w.nodes[node].Chain.Selection).State
}

func (w *network) tip(node int) chain.Tip { return stm.Peek(w.ctx, w.nodes[node].Chain.Tip) }
