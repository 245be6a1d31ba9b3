package txindex_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// disagreement compares a node's queries in one transaction. The lines were all accepted by that node.
func disagreement(tx *stm.Tx, at *node.Node[string, string], lines []string) error {
	selection, final, pool := at.Selection(tx), at.Finalized(tx), at.Pool().Snapshot(tx)
	isSelected := func(block chain.Tip) bool {
		_, ok := selection.Fragment.Index(block.Point)
		return ok || block.BlockNo < selection.Fragment.Anchor().BlockNo
	}
	if tip := at.Tip(tx); selection.Tip() != tip || pool.Tip != tip || !isSelected(final) {
		return fmt.Errorf("tip %v, selection %v, pool %v, finalized %v", tip, selection.Tip(), pool.Tip, final)
	}
	for _, line := range lines {
		id, word := chain.HashOf([]byte(line)), "<"+line+">"
		hasRun := strings.Contains(selection.State, word)
		isPending := !hasRun && strings.Contains(pool.State, word)
		agrees := func(s mempool.Status) bool {
			return s.Stage == mempool.Included && hasRun && isSelected(s.At) || s.Stage == mempool.Pending && isPending
		}
		exact := stm.OrElse(tx,
			func(tx *stm.Tx) *mempool.Status { return new(at.Pool().Status(tx, id)) },
			func(*stm.Tx) *mempool.Status { return nil })
		s := at.TxStatus(tx, id)
		switch {
		case !hasRun && !isPending:
			return fmt.Errorf("%s is neither in the state nor in the snapshot", line)
		case exact == nil && !hasRun, exact != nil && !agrees(*exact):
			return fmt.Errorf("%s has the status %+v; it has run: %v", line, exact, hasRun)
		case s.Stage != mempool.Pending && !agrees(s.Status), s.Final != (s.Stage == mempool.Included && s.At.BlockNo <= final.BlockNo):
			return fmt.Errorf("%s has the TxStatus %+v; it has run: %v; finalized %v", line, s, hasRun, final)
		}
	}
	return nil
}

// The pool of node 0 is slow, and the node is cut off and restarted. Each change wakes the comparison.
func TestQueriesAgreeAtEveryMoment(t *testing.T) {
	for _, protocol := range []string{"leaderschedule", "tendermint", "grandpa"} {
		if !long.Runs(protocol, "leaderschedule", "tendermint") {
			continue
		}
		t.Run(protocol, func(t *testing.T) {
			simulate(t, protocol, 4, func(n *network) {
				n.cfg.K, n.cfg.RetryMax = 32, time.Second
				n.boot(1, 2, 3)
				slot := n.Genesis.SlotLength
				n.cfg.Trace.Mempool = func(ctx context.Context, e mempool.Event) {
					if e.Stage == mempool.Unknown {
						_ = env.Sleep(ctx, time.Duration(env.Rand(ctx).IntN(5))*slot)
					}
				}
				n.boot(0)
				var lines []string
				behind := 0
				watch := func(slots int) {
					for range slots {
						lines = append(lines, fmt.Sprint("line", len(lines)))
						n.Submit(0, []byte(lines[len(lines)-1]))
						at, until := n.Node(0), env.Now(n.Ctx).Add(slot)
						for lags := false; env.Now(n.Ctx).Before(until); {
							lagged := lags
							n.Must(stm.Do(n.Ctx, func(tx *stm.Tx) error {
								lags = at.Pool().Lagging().Snapshot(tx).Tip != at.Tip(tx)
								err := disagreement(tx, at, lines)
								tx.Check(err != nil || lags != lagged || env.Reached(tx, until))
								return err
							}))
							if lags {
								behind++
							}
						}
					}
				}
				for round := range 4 {
					n.Part(0)
					watch(8)
					n.Heal()
					watch(12)
					if round%2 == 0 {
						n.Crash(0)
						n.boot(0)
					}
				}
				require.Positive(n, behind)
				if protocol == "leaderschedule" {
					require.Positive(n, nodetest.Query(n, n.Node(0).Rollbacks))
				}
			})
		})
	}
}
