package builtin_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// words is a ledger whose state lists the words so far. Each may appear once.
type words struct{}

func (words) Parse(raw []byte) (string, error) {
	if len(raw) == 0 || bytes.ContainsAny(raw, " ") {
		return "", fmt.Errorf("%q is not one word", raw)
	}
	return string(raw), nil
}

func (words) Check(state, word string) (string, error) {
	if strings.Contains(" "+state, " "+word+" ") {
		return state, errors.New("the word is taken")
	}
	return state + word + " ", nil
}

func (words) Body(_ string, _ chain.Slot, txs []string) []byte { return []byte(strings.Join(txs, " ")) }

func (words) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func (l words) Apply(state string, b chain.Block) (_ string, err error) {
	for word := range strings.FieldsSeq(string(b.Body)) {
		if state, err = l.Check(state, word); err != nil {
			break
		}
	}
	return state, err
}

type wordNode = node.Node[string, string]

// solo runs a Tendermint chain with one validator until the script returns.
func solo(ctx context.Context, key sign.PrivateKey, c node.Config[string, string], script func(context.Context, *wordNode) error) (err error) {
	public := key.Public()
	c.Genesis = chain.Genesis{Network: "words", Start: env.Now(ctx).UTC().Truncate(time.Millisecond), SlotLength: 100 * time.Millisecond, Keys: [][]byte{public[:]}}
	c.K, c.Ledger, c.Store, c.Peers = 10, words{}, store.NewMemory(), peers.NewLedger(peers.Config{})
	if c.Network, err = simnet.New(simnet.Config{}).Join(ctx, "any identity", simnet.NodeConfig{}); err != nil {
		return err
	}
	if c.Engine, err = hosted.New(tendermint.Protocol(), hosted.Config{Genesis: c.Genesis, Key: key, Store: c.Store}); err != nil {
		return err
	}
	over := errors.New("over")
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		n, err := node.Start(ctx, s, c)
		if err == nil {
			err = script(ctx, n)
		}
		return cmp.Or(err, over)
	})
	if errors.Is(err, over) {
		return nil
	}
	return err
}

// A chain sorts the pending words, and begins each block with a word from a source of its own.
func Example_selection() {
	c := node.Config[string, string]{Select: func(p node.Proposal[string, string]) (txs [][]byte) {
		for _, e := range p.Pending {
			txs = append(txs, e.Raw)
		}
		slices.SortFunc(txs, bytes.Compare)
		return slices.Insert(txs, 0, fmt.Appendf(nil, "block%d:", p.Parent.BlockNo+1))
	}}
	fmt.Println(sim.Run(1, func(ctx context.Context) error {
		return solo(ctx, sign.KeyFromSeed([32]byte{1}), c, func(ctx context.Context, n *wordNode) error {
			n.Pool().SubmitBatch(ctx, bytes.Fields([]byte("pear apple fig")))
			state, err := stm.Query(ctx, func(tx *stm.Tx) string { tx.Check(n.Tip(tx).BlockNo >= 2); return n.Selection(tx).State })
			fmt.Println(strings.TrimSpace(state))
			return err
		})
	}).Err)
	// Output:
	// block1: apple fig pear block2:
	// <nil>
}

// vault stands for a hardware module or a signing service.
type vault struct {
	key    sign.PrivateKey
	delay  time.Duration
	locked bool
}

func (v *vault) Sign(ctx context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	if v.locked {
		return nil, errors.New("the vault is locked")
	}
	return d.Sign(v.key, content), env.Sleep(ctx, v.delay)
}

// await waits for two more blocks, or with failing for the signer's condition, which it returns.
func await(ctx context.Context, n *wordNode, failing bool) (health.Condition, error) {
	before := stm.Peek(ctx, n.Tip)
	return stm.Query(ctx, func(tx *stm.Tx) health.Condition {
		c, listed := n.Health().Get(tx, health.Signer)
		tx.Check((listed && !c.Warning) == failing && (failing || n.Tip(tx).BlockNo >= before.BlockNo+2))
		return c
	})
}

// A validator starts while its signer is away, and votes as soon as that answers.
func Example_signer() {
	v := &vault{key: sign.KeyFromSeed([32]byte{1}), locked: true}
	fmt.Println(sim.Run(1, func(ctx context.Context) error {
		return solo(ctx, sign.ExternalKey(v.key.Public(), v), node.Config[string, string]{}, func(ctx context.Context, n *wordNode) error {
			condition, _ := await(ctx, n, true)
			fmt.Println(condition.Cause)
			v.locked = false
			_, err := await(ctx, n, false)
			return err
		})
	}).Err)
	// Output:
	// sign: the signer failed: the vault is locked
	// <nil>
}
