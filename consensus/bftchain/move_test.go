package bftchain

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// movedWords is words with the Body of node.Ledger.
type movedWords struct{ words }

func (movedWords) Body(_ []string, _ chain.Slot, txs []string) []byte {
	return []byte(strings.Join(txs, " "))
}

// stakedWords gives the place of validator 3 to the follower once the word "swap" is final.
type stakedWords struct {
	movedWords
	genesis chain.Genesis
}

func (l stakedWords) EpochAt(s []string, _ chain.Slot) (ledger.Epoch, bool) {
	e := ledger.GenesisEpoch(l.genesis)
	if slices.Contains(s, "swap") {
		e.Number, e.Validators[3].Key = 1, keyOf(follower).Public()
	}
	return e, true
}

// rootedWords ends each new body with "#" and a state root. The old blocks have none.
type rootedWords struct{ stakedWords }

func (rootedWords) StateRoot(s []string) chain.Hash {
	return chain.HashOf([]byte(strings.Join(s, " ")))
}

func (l rootedWords) Body(s []string, slot chain.Slot, txs []string) []byte {
	root := l.StateRoot(slices.Concat(s, txs))
	return fmt.Appendf(l.stakedWords.Body(s, slot, txs), "#%x", root[:])
}

func (rootedWords) BlockRoot(b chain.Block) (root chain.Hash, found bool) {
	_, text, found := bytes.Cut(b.Body, []byte("#"))
	_, err := hex.Decode(root[:], text)
	return root, found && err == nil
}

func withoutRoot(b chain.Block) chain.Block {
	b.Body, _, _ = bytes.Cut(b.Body, []byte("#"))
	return b
}

func (l rootedWords) Transactions(b chain.Block) ([][]byte, error) {
	return l.stakedWords.Transactions(withoutRoot(b))
}

func (l rootedWords) Apply(s []string, b chain.Block) ([]string, error) {
	return l.stakedWords.Apply(s, withoutRoot(b))
}

type movedConfig = node.Config[[]string, string]

// moveToNode makes all later starts use package node, as the guide describes. change may be nil.
func (w *network) moveToNode(change func(i int, c *movedConfig, h *hosted.Config)) {
	w.open = func(ctx context.Context, s *registry.Scope, i int, endpoint *simnet.Node) (_ running, err error) {
		old := w.configs[i]
		h := hosted.Config{
			Genesis: old.Genesis, Key: old.Key, Store: old.Store,
			BFTChain: true, SnapshotEvery: old.SnapshotEvery, Idle: time.Minute,
		}
		c := movedConfig{
			Genesis: old.Genesis, K: 1, Store: old.Store, Network: endpoint, Peers: peers.NewLedger(peers.Config{}), Dial: w.dial(i),
			Ledger: movedWords{}, Encode: words{}.Encode, Decode: words{}.Decode, SnapshotEvery: old.SnapshotEvery, Retain: old.Retain,
		}
		c.Trace.Consensus = old.Trace.Consensus
		if change != nil {
			change(i, &c, &h)
		}
		if c.Engine, err = hosted.New(old.Protocol, h); err != nil {
			return running{}, err
		}
		n, err := node.Start(ctx, s, c)
		if err != nil {
			return running{}, err
		}
		status := func(tx *stm.Tx) host.Status {
			status, _ := n.Consensus(tx)
			return status
		}
		serve := func(ctx context.Context) error { return stm.Await(ctx, func(*stm.Tx) bool { return false }) }
		return running{&wordNode{Chain: n.Chain(), Pool: n.Pool()}, status, serve}, nil
	}
}

// changeValidators takes the guide's steps on a moved chain that is stopped. The new validator has an empty store.
func (w *network) changeValidators(l node.Ledger[[]string, string]) {
	w.configs[follower].Key, w.configs[follower].Store = keyOf(follower), store.NewMemory()
	w.moveToNode(func(_ int, c *movedConfig, h *hosted.Config) {
		c.Ledger, c.CatchUp.TrustPeriod, h.SnapshotEvery, h.Standby = l, 24*time.Hour, 0, true
	})
	w.start(0, 1, 2, 3)
	w.say(0, 8)
	w.start(follower)
	w.await(follower, fmt.Sprint("word", w.said))
	_, err := w.nodes[0].Pool.Submit(w.ctx, []byte("swap"))
	w.NoError(err)
	w.await(follower, "swap")
	w.say(follower, 2)
	w.stop(2, 3) // so that each block needs the vote of the new validator
	w.say(follower, 2)
	w.Len(w.state(follower), w.said+1)
}

func TestPrunedChainMovesAndChangesAValidator(t *testing.T) {
	underEachProtocol(t, time.Millisecond, func(w *network) {
		w.tune(func(c *wordConfig) { c.Retain = 9 })
		w.start(0, 1, 2, 3)
		w.say(0, 16)
		w.stop(0, 1, 2, 3)

		w.moveToNode(nil)
		w.start(0, 1, 2, 3, follower)
		w.Positive(stm.Peek(w.ctx, w.nodes[0].Chain.Base).BlockNo)
		w.say(3, 1)
		w.await(follower, "word17")
		w.stop(0, 1, 2, 3, follower)

		w.changeValidators(rootedWords{stakedWords{genesis: w.configs[0].Genesis}})
	})
}

func TestWholeChainMovesAndChangesAValidatorWithoutRoots(t *testing.T) {
	underEachProtocol(t, time.Millisecond, func(w *network) {
		w.tune(func(c *wordConfig) { c.Retain = 0 })
		w.start(0, 1, 2, 3)
		w.say(0, 5)
		w.stop(0, 1, 2, 3)
		for i := range validators {
			w.configs[i].Store = w.copyOf(i, true)
		}
		w.changeValidators(stakedWords{genesis: w.configs[0].Genesis})
	})
}

// Two validators sign without a quorum. After the move they hold a further word, and must still propose the same.
func TestNoValidatorSignsTwiceAcrossTheMove(t *testing.T) {
	for _, halves := range [][]int{{0, 1, 2, 3}, {2, 3, 0, 1}} { // one of them has the leader
		underEachProtocol(t, time.Millisecond, func(w *network) {
			proposed := map[string]chain.Hash{}
			var twice []string
			w.tune(func(c *wordConfig) {
				c.Trace.Consensus = func(_ context.Context, e host.Event) {
					if e.Kind != host.EventFact || e.Body == (chain.Hash{}) {
						return
					}
					place := fmt.Sprintf("%v of member %v at %d/%d/%d", e.Step, e.Member, e.Epoch, e.Height, e.Round)
					if earlier, found := proposed[place]; found && earlier != e.Body {
						twice = append(twice, place)
					}
					proposed[place] = e.Body
				}
			})
			first, second := halves[:2], halves[2:]
			w.start(halves...)
			w.say(0, 1)
			w.pass(5 * time.Second)
			w.stop(second...)
			_, err := w.nodes[first[0]].Pool.Submit(w.ctx, []byte("undecided"))
			w.NoError(err)
			w.pass(5 * time.Second)
			w.stop(first...)

			w.moveToNode(nil)
			w.start(halves...)
			w.say(first[0], 1)
			w.await(second[0], "undecided")
			w.NotEmpty(proposed)
			w.Empty(twice)
		})
	}
}

func TestMistakesOfTheMoveAreRefused(t *testing.T) {
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		c, dir := &w.configs[0], t.TempDir()
		c.Store = locatedStore{store.NewMemory(), dir}
		w.start(0, 1, 2)
		w.say(0, 1)
		older := w.copyOf(0, true)
		w.pass(time.Minute)
		w.say(0, 1)
		w.stop(0, 1, 2)
		newest := w.copyOf(0, true)

		w.moveToNode(nil)
		for _, stale := range []store.Store{store.NewMemory(), older} {
			c.Store = locatedStore{stale, dir}
			w.ErrorIs(w.tryStart(0), process.ErrStale)
		}

		c.Store = locatedStore{newest, dir}
		w.moveToNode(func(_ int, _ *movedConfig, h *hosted.Config) { h.BFTChain, h.SnapshotEvery = false, 0 })
		err := w.tryStart(0)
		w.ErrorIs(err, node.ErrIdentity)
		w.Regexp("stop all its nodes.*Body.*BFTChain.*state roots.*Staked.*TrustPeriod", err.Error())
		w.NotContains(err.Error(), "Under")

		c.Protocol = raft.Protocol()
		err = w.tryStart(0)
		w.ErrorIs(err, node.ErrIdentity)
		w.NotRegexp("bftchain|Under", err.Error())

		c.Protocol = tendermint.Protocol()
		w.moveToNode(nil)
		w.start(0, 1, 2)
		w.say(0, 1)
	})
}

func TestPeerWithoutBFTChainIsRefusedInTheHandshake(t *testing.T) {
	for _, p := range []host.Protocol{bullshark.Protocol(), gasper.Protocol()} {
		simulate(t, p, time.Second, func(w *network) {
			var refusal error
			w.moveToNode(func(i int, c *movedConfig, h *hosted.Config) {
				if i != follower {
					return
				}
				h.BFTChain = false
				c.Trace.Peer = func(_ context.Context, e node.PeerEvent) {
					if e.Kind == node.Mismatched {
						refusal = e.Err
					}
				}
			})
			w.start(0, 1, 2, 3, follower)
			w.say(0, 1)
			w.pass(10 * time.Second)
			w.ErrorContains(refusal, "+bftchain")
			w.Zero(w.tip(follower).BlockNo)
		})
	}
}
