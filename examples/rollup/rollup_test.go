package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/rollup/internal/explorer"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func TestScenarioPassesInSimulation(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, testnet.Run(t.Context(), program(), []string{"scenario", "faults.yaml", "--simulate"}, &out, io.Discard))
	require.Contains(t, out.String(), "all steps passed")
}

func TestBalanceAndPaymentsBelongToOneBlock(t *testing.T) {
	simulate(t, 1, func(w *world) {
		n := w.run(w.sequencer(0))
		var paid []explorer.Payment
		var sum uint64
		for amount := uint64(1); amount <= 12; amount++ {
			paid = slices.Insert(paid, 0, w.pay(n, amount))
			sum += amount
			statement := w.statement("sequencer0", paid[0].Block)
			w.Equal(sum, statement.Balance)
			w.Equal(paid[:min(len(paid), 10)], statement.Payments)
		}
	})
}

func TestQuorumCertifiesBesideASequencerWithoutTheAttachment(t *testing.T) {
	simulate(t, 4, func(w *world) {
		n := w.run(w.sequencer(0))
		w.run(w.sequencer(1))
		w.run(w.sequencer(2))
		plain := w.sequencer(3)
		plain.edit = func(c *config) { c.Attachments = nil }
		other := w.run(plain)
		block := w.pay(other, 5).Block
		w.await("all sequencers are known", func(tx *stm.Tx) bool { return len(n.ValidatorPeers(tx)) == 4 })

		certificate := w.certificate("sequencer0", block).Certificate
		w.Equal(block, certificate.Block.BlockNo)
		w.True(certificate.Valid(w.genesis))
		w.Contains(w.certificate("sequencer0", block+100).Refusal, "is not final here")

		forged := certificate
		forged.Block.BlockNo++
		w.False(forged.Valid(w.genesis))
		short := certificate
		short.Signatures = maps.Clone(certificate.Signatures)
		delete(short.Signatures, w.keys[0].Public())
		w.False(short.Valid(w.genesis))
	})
}

func TestSentriesServeStatementsButRelayNoSignatures(t *testing.T) {
	simulate(t, 2, func(w *world) {
		var sentries []string
		var n *chainNode
		for i, key := range w.keys {
			name, sentry := fmt.Sprint("sequencer", i), fmt.Sprint("sentry", i)
			hide := func(c *config) { c.PrivatePeers = []p2p.PeerID{p2p.PeerID(name)} }
			n = w.run(&machine{name: sentry, dial: slices.Clone(sentries), edit: hide})
			w.run(&machine{name: name, key: key, dial: []string{sentry}})
			sentries = append(sentries, sentry)
		}
		paid := w.pay(n, 5)
		for _, sentry := range sentries {
			w.Equal([]explorer.Payment{paid}, w.statement(sentry, paid.Block).Payments)
			w.Equal("only 1 of 2 sequencers have signed", w.certificate(sentry, paid.Block).Refusal)
		}
	})
}

func TestIndexBeginsAtTheBlockOfAStateSync(t *testing.T) {
	simulate(t, 1, func(w *world) {
		n := w.run(w.sequencer(0))
		early := w.pay(n, 5)
		w.await("a snapshot", func(tx *stm.Tx) bool { return n.Tip(tx).BlockNo > early.Block+40 })
		w.run(&machine{name: "late", dial: []string{"sequencer0"}, joins: true})
		late := w.pay(n, 7)
		statement := w.statement("late", late.Block)
		w.Greater(statement.Since, early.Block)
		w.Equal(uint64(12), statement.Balance)
		w.Equal([]explorer.Payment{late}, statement.Payments)
	})
}

// The node prunes its old blocks, so only the stored index can know the first payment after the restart.
// If its peer has pruned the blocks that it lacks, the running node takes a snapshot, and its index skips them.
func TestIndexGoesOnAfterARestart(t *testing.T) {
	for _, peerPrunes := range []bool{false, true} {
		simulate(t, 1, func(w *world) {
			prune := func(c *config) { c.Retain = 30 }
			sequencer, follower := w.sequencer(0), &machine{name: "follower", dial: []string{"sequencer0"}, edit: prune}
			if peerPrunes {
				sequencer.edit = prune
			}
			n := w.run(sequencer)
			first := w.pay(n, 5)
			var stoppedAt explorer.Statement
			w.NoError(registry.Run(w.ctx, func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				f := w.start(ctx, s, follower)
				w.await("pruning", func(tx *stm.Tx) bool { return f.Chain().Base(tx).BlockNo > first.Block })
				stoppedAt = w.statement("follower", first.Block)
				return nil
			}))
			w.await("more blocks", func(tx *stm.Tx) bool { return n.Tip(tx).BlockNo > stoppedAt.Block+100 })
			w.run(follower)
			second := w.pay(n, 7)
			statement := w.statement("follower", second.Block)
			w.Equal(uint64(12), statement.Balance)
			if peerPrunes {
				w.Greater(statement.Since, stoppedAt.Block)
				w.Equal([]explorer.Payment{second}, statement.Payments)
			} else {
				w.Equal([]explorer.Payment{second, first}, statement.Payments)
			}
		})
	}
}
