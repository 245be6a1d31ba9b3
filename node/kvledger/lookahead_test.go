package kvledger_test

import (
	"bytes"
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// A large block is executed while its later signatures are still being verified.
func TestLargeBlockRunsOnlyVerifiedTransactions(t *testing.T) {
	const count = 600 // more than one batch
	forgeryRan := false
	app := bank(scripts{
		"good": func(*kvledger.Context) error { return nil },
		"evil": func(*kvledger.Context) error { forgeryRan = true; return nil },
	})
	proposer := openBare(app, funded(1), store.NewMemory())
	var raws [][]byte
	for nonce := range uint64(count) {
		raws = append(raws, proposer.sign(0, nonce, 0, run("good")))
	}
	valid := proposer.propose(proposer.Initial, 1, raws...)
	// apply changes the first and the last transaction to others of the same length.
	apply := func(first, last []byte) error {
		body := bytes.Replace(valid.Body, raws[0], first, 1)
		body = bytes.Replace(body, raws[count-1], last, 1)
		n := openBare(app, funded(1), store.NewMemory())
		_, err := n.Ledger.Apply(n.Initial, blockOf(1, body))
		return err
	}
	forged := bytes.Replace(raws[count-1], []byte("good"), []byte("evil"), 1)
	early := proposer.sign(0, 1, 0, run("good"))

	require.NoError(t, apply(raws[0], raws[count-1]))
	require.ErrorIs(t, apply(raws[0], forged), sign.ErrSignature)
	require.ErrorIs(t, apply(early, raws[count-1]), kvledger.ErrNonce)
	require.ErrorIs(t, apply(early, forged), sign.ErrSignature, "a forgery outranks an earlier refusal")
	require.False(t, forgeryRan)
}

// Each read of a simulated disk ends a step, and sim.Guard fails a run in which a goroutine outlives one.
func TestLargeBlockLeavesNoGoroutineInASimulation(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so sign.Batch starts none of its own
	endStep := func() error { return nil }
	app := bank(scripts{"": func(*kvledger.Context) error { return endStep() }})
	proposer := openBare(app, funded(1), store.NewMemory())
	var raws [][]byte
	for nonce := range uint64(600) {
		raws = append(raws, proposer.sign(0, nonce, 0, run("")))
	}
	block := proposer.propose(proposer.Initial, 1, raws...)
	n := openBare(app, funded(1), store.NewMemory())

	report := sim.Run(1, func(ctx context.Context) error {
		endStep = func() error { return env.Sleep(ctx, time.Millisecond) }
		_, err := n.Ledger.Apply(n.Initial, block)
		return err
	}, sim.Guard())
	require.NoError(t, report.Err)
}
