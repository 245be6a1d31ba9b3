package bftchain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// startAlone returns the host's configuration of a node that decides nothing, so that a test may call its application.
func (w *network) startAlone() (config host.Config) {
	w.configs[0].Protocol = altered{w.configs[0].Protocol, func(c *host.Config) { config = *c }}
	w.start(0)
	w.pass(10 * time.Millisecond)
	return config
}

func (w *network) blockOn(parent chain.Tip, slot chain.Slot, text string) chain.Block {
	body := []byte(text)
	b, err := chain.NewBlock(chain.NewHeader(chain.Fields{
		Slot: slot, BlockNo: parent.BlockNo + 1, Prev: parent.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, nil), body)
	w.NoError(err)
	return b
}

type chainedApp interface {
	consensus.App
	ValidateOn(ctx context.Context, ancestors [][]byte, payload []byte) error
}

func TestInvalidProposalsAreRefused(t *testing.T) {
	simulate(t, jolteon.Protocol(), time.Millisecond, func(w *network) {
		a, genesis := w.startAlone().App.(chainedApp), w.configs[0].Genesis.Tip()
		first := w.blockOn(genesis, 1, "a")
		on := [][]byte{first.Bytes()}
		w.NoError(a.ValidateOn(w.ctx, on, w.blockOn(first.Header.Tip(), 2, "b").Bytes()))
		w.ErrorContains(a.ValidateOn(w.ctx, on, w.blockOn(first.Header.Tip(), 2, "a").Bytes()), "repeated")
		w.ErrorIs(a.ValidateOn(w.ctx, on, w.blockOn(first.Header.Tip(), 1, "b").Bytes()), node.ErrNotNext)
		w.ErrorIs(a.ValidateOn(w.ctx, on, w.blockOn(genesis, 2, "b").Bytes()), node.ErrNotNext)
		w.ErrorAs(a.ValidateOn(w.ctx, nil, w.blockOn(genesis, 10_000, "b").Bytes()), new(*host.Later))
		w.Error(a.ValidateOn(w.ctx, nil, []byte("junk")))
		padded, err := chain.NewBlock(chain.NewHeader(first.Header.Fields(), []byte("proof")), first.Body)
		w.NoError(err)
		w.ErrorContains(a.ValidateOn(w.ctx, nil, padded.Bytes()), "proof")
		_, err = w.nodes[0].Chain.BlockAt(w.ctx, 1)
		w.ErrorIs(err, chainsel.ErrNotFound, "an undecided block is visible")

		for range 2 { // as after a crash
			_, err = a.Apply(w.ctx, consensus.Decided{Height: 1, Payload: first.Bytes()})
			w.NoError(err)
		}
		w.mayEnd[0] = true
		_, err = a.Apply(w.ctx, consensus.Decided{Height: 1, Payload: w.blockOn(genesis, 1, "rival").Bytes()})
		w.Error(err, "a rival of a final block")
	})
}

func TestRefusedDecidedBlockEndsTheNode(t *testing.T) {
	for _, refusal := range []error{errors.New("too strict"), ledger.ErrHalt} {
		simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
			w.configs[follower].Ledger = judging{judge: func(string, chain.Slot) error { return refusal }}
			w.mayEnd[follower] = true
			w.start(0, 1, 2, 3, follower)
			w.say(0, 1)
			w.pass(time.Minute)
			ended := stm.Peek(w.ctx, w.ended[follower])
			w.ErrorIs(ended, node.ErrDiverged)
			w.ErrorContains(ended, refusal.Error())
		})
	}
}

// A node that replays must derive the blocks that v0.10.0 has derived, for which ledger.ErrHalt was a plain refusal.
func TestDerivedBlockLeavesOutWhatIsInvalid(t *testing.T) {
	simulate(t, bullshark.Protocol(), time.Millisecond, func(w *network) {
		w.configs[0].Ledger = judging{judge: func(word string, _ chain.Slot) error {
			if word == "halt" {
				return fmt.Errorf("%w: at this word", ledger.ErrHalt)
			}
			return nil
		}}
		a, batch := w.startAlone().App, blockapp.Batch{Slot: 1}
		for word := range strings.SplitSeq("a,two words,poison,a,halt,b", ",") {
			batch.Txs = append(batch.Txs, []byte(word))
		}
		_, err := a.Apply(w.ctx, consensus.Decided{Height: 1, Payload: batch.Encode()})
		w.NoError(err)
		w.Equal([]string{"a", "b"}, w.state(0))
	})
}

// Each node executes a block for its vote and at most once more for its chain, and the proposer once more.
func TestFullBlockIsNotScreened(t *testing.T) {
	const count = 40
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		executions := 0
		w.tune(func(c *wordConfig) {
			c.SnapshotEvery = 0
			c.Ledger = judging{judge: func(string, chain.Slot) error { executions++; return nil }}
		})
		w.start(0, 1)
		var word string
		for i := range count { // 32 of them are exactly a body's limit, without the spaces between them
			word = fmt.Sprintf("%0*d", chain.BodyBytesMax/32, i)
			_, err := w.nodes[0].Pool.Submit(w.ctx, []byte(word))
			w.NoError(err)
		}
		w.pass(10 * time.Second)
		executions = 0
		w.start(2, 3)
		w.await(0, word)
		w.LessOrEqual(executions, 10*count)
	})
}

// With long slots, a validator fetches the word again before the last one has had a turn to reject it.
func TestRejectedWordDoesNotCirculate(t *testing.T) {
	simulate(t, tendermint.Protocol(), 20*time.Second, func(w *network) {
		w.start(0, 1, 2, 3)
		w.say(0, 2)
		id, err := w.nodes[0].Pool.Submit(w.ctx, []byte("poison"))
		w.NoError(err)
		w.pass(10 * time.Minute)
		rested := w.tip(0)
		w.pass(2 * time.Minute)
		w.Equal(rested, w.tip(0))
		for i := range validators {
			w.NotEqual(mempool.Pending, stm.Peek(w.ctx, func(tx *stm.Tx) mempool.Stage { return w.nodes[i].Pool.Status(tx, id).Stage }))
		}
	})
}

// A node keeps the states of 64 undecided blocks, and must execute the others again.
func TestGasperOutlastsALongStretchWithoutFinality(t *testing.T) {
	simulate(t, gasper.Protocol(), time.Second, func(w *network) {
		var highest uint64
		w.configs[0].Trace.Consensus = func(_ context.Context, e host.Event) {
			if e.Kind == host.EventBuilt {
				highest = max(highest, e.Height)
			}
		}
		w.start(0, 1, 2, 3)
		w.say(0, 1)
		w.stop(2, 3)
		_, err := w.nodes[0].Pool.Submit(w.ctx, []byte("early"))
		w.NoError(err)
		w.pass(4 * time.Minute)
		w.Greater(highest, uint64(w.tip(0).BlockNo)+80)
		w.start(2, 3)
		w.say(2, 1)
		for i := range validators {
			w.await(i, "word2")
			w.Equal([]string{"word1", "early", "word2"}, w.state(i))
		}
	})
}
