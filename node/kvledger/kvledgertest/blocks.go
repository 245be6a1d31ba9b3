package kvledgertest

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// blocks is the part of a Chain that does not depend on the transaction type.
type blocks struct {
	t                   testing.TB
	genesis             chain.Genesis
	proposer, validator node.Ledger[kvledger.State, kvledger.Tx]

	tip   chain.Tip
	last  chain.Block
	state kvledger.State

	queued  []kvledger.Tx  // for the next block
	pending kvledger.State // with their fees and nonces
}

func newBlocks(t testing.TB, content []byte) *blocks {
	g := nodetest.Genesis(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), validators)
	g.Ledger = content
	return &blocks{t: t, genesis: g, tip: g.Tip()}
}

func (b *blocks) must(what string, err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatalf("kvledgertest: %s: %v", what, err)
	}
}

func (b *blocks) logFailure(tx chain.Hash, cause error) {
	b.t.Logf("transaction %v failed: %v", tx, cause)
}

func (b *blocks) open(proposer, validator kvledger.Release) {
	b.t.Helper()
	var opened [2]node.Config[kvledger.State, kvledger.Tx]
	for i, release := range []kvledger.Release{proposer, validator} {
		var err error
		opened[i], err = release.Open(b.t.Context(), spec.Node{Genesis: b.genesis, Store: store.NewMemory(), Logger: slog.New(slog.DiscardHandler)})
		b.must("opening the application", err)
		opened[i].Ledger.(ledger.Slashing).SetEvidenceVerifier(func(ledger.Evidence) error { return nil })
	}
	if opened[0].Initial.Root() != opened[1].Initial.Root() {
		b.t.Fatalf("kvledgertest: App.Init is not deterministic")
	}
	if b.proposer == nil {
		b.state = opened[0].Initial
		b.pending = b.state
	}
	b.proposer, b.validator = opened[0].Ledger, opened[1].Ledger
}

func (b *blocks) nextNonce(key sign.PrivateKey) (nonce uint64) {
	b.must("reading the state", b.pending.View(func(c *kvledger.Context) error {
		nonce = c.Nonce(key.Public())
		return nil
	}))
	return nonce
}

func (b *blocks) enqueue(raw []byte) error {
	tx, err := b.proposer.Parse(raw)
	if err != nil {
		return err
	}
	pending, err := b.proposer.Check(b.pending, tx)
	if err != nil {
		return err
	}
	b.queued = append(b.queued, tx)
	b.pending = pending
	return nil
}

func (b *blocks) extend(slots chain.Slot) {
	b.t.Helper()
	slot := b.tip.Point.Slot + slots
	body := b.proposer.Body(b.state, slot, b.queued)
	fields := chain.Fields{Slot: slot, BlockNo: b.tip.BlockNo + 1, Prev: b.tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body))}
	block := chain.Block{Header: chain.NewHeader(fields, nil), Body: body}
	after, err := b.proposer.Apply(b.state, block)
	b.must("making a block", err)
	_, err = b.validator.Apply(b.state, block)
	b.must("the application is not deterministic", err)
	b.tip, b.last, b.state = block.Header.Tip(), block, after
	b.queued = nil
	b.pending = after
}

// Commit executes the queued transactions in one block, and returns their receipts in that order. It
// also returns an error if the block has left any out, because it was full or they could no longer pay.
func (b *blocks) Commit() ([]kvledger.Receipt, error) {
	b.t.Helper()
	queued := len(b.queued)
	b.extend(1)
	results, err := kvledger.ResultsOf(b.last)
	if err == nil && len(results.Receipts) < queued {
		err = fmt.Errorf("kvledgertest: the block holds %d of %d queued transactions", len(results.Receipts), queued)
	}
	return results.Receipts, err
}

// Heartbeat queues the heartbeats that are due from these validators, as their nodes would.
func (b *blocks) Heartbeat(validators ...sign.PrivateKey) {
	b.t.Helper()
	for _, key := range validators {
		raw, err := b.proposer.(ledger.Heartbeating[kvledger.State]).Heartbeat(b.t.Context(), b.pending, key)
		b.must("signing a heartbeat", err)
		if raw != nil {
			_ = b.enqueue(raw) // refused only just before an upgrade, which counts as a heartbeat
		}
	}
}

// Submit is like Send for a transaction that is signed already.
func (b *blocks) Submit(raw []byte) (kvledger.Receipt, error) {
	b.t.Helper()
	if err := b.enqueue(raw); err != nil {
		return kvledger.Receipt{}, err
	}
	b.extend(1)
	return kvledger.ReceiptOf(b.last, chain.HashOf(raw))
}

// Accuse is like Send for valid evidence against a key.
func (b *blocks) Accuse(offender sign.PublicKey) (kvledger.Receipt, error) {
	b.t.Helper()
	return b.Submit(b.proposer.(ledger.Slashing).EvidenceTransaction(ledger.Evidence{Offender: offender}))
}

// Advance adds a block, d after the last one and at least one slot. It holds only what is queued.
func (b *blocks) Advance(d time.Duration) {
	b.t.Helper()
	b.extend(chain.Slot(max(d/b.genesis.SlotLength, 1)))
}

// View lets a function read the tables after the last block.
func (b *blocks) View(read func(*kvledger.Context)) {
	b.t.Helper()
	b.must("reading the state", viewAnyTable(b.state, func(c *kvledger.Context) error { read(c); return nil }))
}

// viewAnyTable is like State.View, but lets a test find a table of another version empty. The test may check
// that a migration has emptied the table, or add up the tables of two versions.
func viewAnyTable(s kvledger.State, read func(*kvledger.Context) error) error {
	if read == nil { // a Simulation needs no Invariant
		return nil
	}
	returned := false
	var own error
	err := s.View(func(c *kvledger.Context) error {
		own = read(c)
		returned = true
		return own
	})
	if returned && errors.Is(err, kvledger.ErrVersion) {
		return own
	}
	return err
}

// Genesis returns the chain's genesis.
func (b *blocks) Genesis() chain.Genesis { return b.genesis }

// Block returns the last block.
func (b *blocks) Block() chain.Block { return b.last }

// State returns the state after the last block.
func (b *blocks) State() kvledger.State { return b.state }
