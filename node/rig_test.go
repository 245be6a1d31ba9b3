package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// rig is a simulation in which a test calls a node's components directly, and scripts its peers.
// The genesis has the keys 0 to 3, and the simulation begins in presentSlot.
type rig struct {
	*require.Assertions
	ctx     context.Context
	scope   *registry.Scope
	net     *simnet.Net
	genesis chain.Genesis

	keys   map[store.Store]*keyclaim.Claim // of the node that has opened it last
	nodes  int
	events stm.Var[[]PeerEvent] // of all nodes
}

const presentSlot = 1000

// panicking fails a test from inside a simulation, which runtime.Goexit must not leave.
type panicking struct{ *testing.T }

func (panicking) FailNow() { panic("assertion failed") }

func runRig(t *testing.T, body func(r *rig)) {
	done := errors.New("done")
	result := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			ctx, cancel := env.WithTimeout(ctx, time.Hour)
			defer cancel()
			g := chain.Genesis{Network: "test", Start: env.Now(ctx).Add(-presentSlot * time.Second).UTC(), SlotLength: time.Second}
			for i := range 4 {
				public := rigKey(i).Public()
				g.Keys = append(g.Keys, public[:])
			}
			body(&rig{
				Assertions: require.New(panicking{t}), ctx: ctx, scope: s, genesis: g,
				net: simnet.New(simnet.Config{Latency: time.Millisecond}), keys: map[store.Store]*keyclaim.Claim{},
			})
			return done
		})
	})
	require.ErrorIs(t, result.Err, done)
}

func rigKey(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func epochOf(keys ...int) (e ledger.Epoch) {
	for _, i := range keys {
		e.Validators = append(e.Validators, ledger.Validator{Key: rigKey(i).Public(), Weight: 1})
	}
	return e
}

// wordLedger has words as transactions, and all bodies so far as its state. Check refuses a word that
// begins with "bad". Body omits one that begins with "later", and makes too much of "huge". Apply
// refuses "poison", and any block in unluckySlot.
type wordLedger struct{}

const unluckySlot = 13

var errWordRefused = errors.New("the ledger refuses it")

func (wordLedger) Parse(raw []byte) (string, error) { return string(raw), nil }

func (wordLedger) Check(s, word string) (string, error) {
	if strings.HasPrefix(word, "bad") {
		return s, errWordRefused
	}
	return s + word, nil
}

func (wordLedger) Body(_ string, _ chain.Slot, words []string) []byte {
	if slices.Contains(words, "huge") {
		return make([]byte, chain.BodyBytesMax+1)
	}
	words = slices.DeleteFunc(words, func(word string) bool { return strings.HasPrefix(word, "later") })
	return []byte(strings.Join(words, " "))
}

func (wordLedger) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (wordLedger) Apply(s string, b chain.Block) (string, error) {
	if bytes.Contains(b.Body, []byte("poison")) || b.Header.Slot() == unluckySlot {
		return s, errWordRefused
	}
	return s + string(b.Body), nil
}

// zeroRoots gives all states the zero root, and says whether blocks commit to that.
type zeroRoots bool

func (z zeroRoots) BlockRoot(chain.Block) (chain.Hash, bool) { return chain.Hash{}, bool(z) }
func (zeroRoots) StateRoot(any) chain.Hash                   { return chain.Hash{} }

// An option changes the settings of a node.
type option = func(*settings)

const goodProof = "signed"

var errUnsigned = errors.New("not signed")

// config returns the settings of a full node whose engine does nothing, and has certificates with goodProof.
func (r *rig) config(options ...option) *settings {
	r.nodes++
	network, err := r.net.Join(r.ctx, p2p.PeerID(fmt.Sprint("node", r.nodes)), simnet.NodeConfig{})
	r.NoError(err)
	cfg := eraseSettings(Config[string, string]{
		Genesis: r.genesis, K: 3, Ledger: wordLedger{}, Store: store.NewMemory(), NoIndex: true,
		Network: network, Peers: peers.NewLedger(peers.Config{}), Engine: votingEngine(), Trace: Tracers{Peer: r.note},
		Encode: func(s string) iter.Seq[[]byte] { return slices.Values([][]byte{[]byte(s)}) },
		Decode: func(from io.Reader, _ chain.Block) (string, error) {
			raw, err := io.ReadAll(from)
			return string(raw), err
		},
	})
	cfg.extensions.Rooted = zeroRoots(true)
	for _, change := range options {
		change(cfg)
	}
	return cfg
}

func votingEngine() *Engine {
	return &Engine{
		Name:    "manual",
		Run:     func(context.Context, *Tree) error { return nil },
		Suspend: func(ctx context.Context, replace func(context.Context) error) error { return replace(ctx) },
		Finality: &Finality{
			Height: func(*stm.Tx) chain.BlockNo { return 0 },
			Proof:  func(context.Context, *chain.Header) ([]byte, error) { return []byte(goodProof), nil },
			Verifier: func(_ light.Trust, _ chain.Block, proof []byte) error {
				if string(proof) != goodProof {
					return errUnsigned
				}
				return nil
			},
		},
	}
}

// forking gives the engine signed chains in place of certificates. A header's proof is the number of its author.
func forking(c *settings) {
	c.Engine.Finality = nil
	c.Engine.Forks = &Forks{
		CheckHeader: func(h *chain.Header) error {
			if len(h.Proof()) != 1 {
				return errUnsigned
			}
			return nil
		},
		Author: func(h *chain.Header) sign.PublicKey { return rigKey(int(h.Proof()[0])).Public() },
		Vouch:  func(*chain.Header, []*chain.Header) error { return nil },
	}
}

func externalFinality(c *settings) { c.Engine.ExternalFinality = true }

func withKey(i int) option { return func(c *settings) { c.Engine.Key = rigKey(i) } }

func withStore(st store.Store) option { return func(c *settings) { c.Store = st } }

func withStake(at func(s any, slot chain.Slot) (ledger.Epoch, bool)) option {
	return func(c *settings) {
		c.Engine.Stake = true
		c.CatchUp.TrustPeriod = light.Forever
		c.extensions.Staked = erasedStaked(at)
	}
}

// open returns a node with an open chain and pool. None of its other tasks runs.
func (r *rig) open(options ...option) *assembly {
	n, err := newAssembly(r.config(options...))
	r.NoError(err)
	r.NoError(r.scope.Daemon(r.ctx, "inbox", n.conduct.keepListening))
	if earlier := r.keys[n.cfg.Store]; earlier != nil { // opening a store again stands for a restart
		earlier.Release()
	}
	n.keys, err = claimKeys(r.ctx, n.cfg)
	r.NoError(err)
	r.keys[n.cfg.Store] = n.keys
	r.NoError(n.open(n.keys.Within(r.ctx), r.scope))
	return n
}

// beside runs a task until the test ends, and ignores its result.
func (r *rig) beside(task func(context.Context) error) {
	r.scope.Go("beside", func(ctx context.Context) error { return contained(task(ctx)) })
}

func (r *rig) after(d time.Duration, do func(context.Context)) {
	r.beside(func(ctx context.Context) error {
		err := env.Sleep(ctx, d)
		if err == nil {
			do(ctx)
		}
		return err
	})
}

func (r *rig) sleep(d time.Duration) { r.NoError(env.Sleep(r.ctx, d)) }

func rigQuery[T any](r *rig, query func(*stm.Tx) T) T {
	result, err := stm.Query(r.ctx, query)
	r.NoError(err)
	return result
}

func (r *rig) note(ctx context.Context, e PeerEvent) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		r.events.Set(tx, append(slices.Clip(r.events.Get(tx)), e))
	})
}

// reported returns the errors of all events of a kind since the last call.
func (r *rig) reported(kind PeerEventKind) (all error) {
	for _, e := range r.events.Load(r.ctx) {
		if e.Kind == kind {
			all = errors.Join(all, e.Err)
		}
	}
	r.events.Store(r.ctx, nil)
	return all
}

func (r *rig) put(st store.Store, key string, value []byte) {
	b := new(store.Batch)
	b.Put([]byte(key), value)
	r.NoError(writeVisible(r.ctx, st, b))
}

// script holds a peer's sides by the IDs of their protocols. The peer resets all other streams.
type script map[string]side

func answering[Q, A any](kind request.Kind[Q, A], reply func(Q) A) script {
	return script{kind.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error {
		return kind.Serve(ctx, c, func(_ context.Context, q Q) (A, error) { return reply(q), nil })
	}}
}

// peer connects a new scripted peer to a node. It replaces an earlier one with that ID.
func (r *rig) peer(of *settings, id p2p.PeerID, scripts ...script) *simnet.Node {
	network, err := r.net.Join(r.ctx, id, simnet.NodeConfig{})
	r.NoError(err)
	r.beside(func(ctx context.Context) error {
		return mesh.Serve(ctx, network, func(in p2p.Incoming) func(context.Context) error {
			for _, s := range scripts {
				if run := s[in.Protocol]; run != nil {
					return func(ctx context.Context) error {
						return contained(run(ctx, p2p.Conn{Peer: in.Peer, Stream: in.Stream}))
					}
				}
			}
			return nil
		})
	})
	_, err = of.Network.Connect(r.ctx, string(id))
	r.NoError(err)
	return network
}

// prove makes a node take a peer for the holder of a genesis key.
func (r *rig) prove(n *assembly, peer p2p.PeerID, member uint64) {
	n.members.peers.Store(r.ctx, with(n.members.peers.Load(r.ctx), peer, member))
}

func blockAfter(parent chain.Tip, slot chain.Slot, body string, proof ...byte) chain.Block {
	fields := chain.Fields{
		Slot: slot, BlockNo: parent.BlockNo + 1, Prev: parent.Point.Hash, BodyHash: chain.HashOf([]byte(body)), BodySize: uint32(len(body)),
	}
	return chain.Block{Header: chain.NewHeader(fields, proof), Body: []byte(body)}
}

// branchAfter returns blocks in consecutive slots, all with the same body and proof.
func branchAfter(parent chain.Tip, count int, body string, proof ...byte) (blocks []chain.Block) {
	for range count {
		b := blockAfter(parent, parent.Point.Slot+1, body, proof...)
		blocks = append(blocks, b)
		parent = b.Header.Tip()
	}
	return blocks
}

// altered returns a block with other fields in its header.
func altered(b chain.Block, change func(*chain.Fields)) chain.Block {
	fields := b.Header.Fields()
	change(&fields)
	return chain.Block{Header: chain.NewHeader(fields, b.Header.Proof()), Body: b.Body}
}

func (r *rig) fragmentOf(anchor chain.Tip, blocks ...chain.Block) chain.Fragment {
	f := chain.NewFragment(anchor)
	for _, b := range blocks {
		var err error
		f, err = f.Append(b.Header)
		r.NoError(err)
	}
	return f
}

// grow hands valid blocks to a node's chain selection.
func (r *rig) grow(n *assembly, blocks ...chain.Block) {
	for _, b := range blocks {
		result, err := n.view.offer(r.ctx, b)
		r.NoError(errors.Join(err, result.Err))
	}
}

// showing is the script of a peer that has these headers, whether or not they make a chain.
func showing(blocks ...chain.Block) script {
	return answering(snapshotProtocol(), func(q snapshotQuestion) (a snapshotAnswer) {
		for _, b := range blocks {
			if q.Kind == askHeaders && uint64(b.Header.BlockNo()) >= q.Height {
				a.Items = append(a.Items, b.Header.Bytes())
			}
		}
		return a
	})
}
