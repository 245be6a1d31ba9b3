package testnet_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// freeTally is tallyLedger without fees.
func freeTally() kvledger.App[struct{ Add *increase }] {
	return kvledger.App[struct{ Add *increase }]{
		Name: "tally", Rules: 2, Tables: []kvledger.Queryable{tallies},
		Execute: func(c *kvledger.Context, x struct{ Add *increase }) error {
			old, _ := tallies.Get(c, x.Add.Name)
			tallies.Set(c, x.Add.Name, tally{Sum: old.Sum + x.Add.By})
			return nil
		},
	}
}

func sumOf(tx *stm.Tx, on attached, name string) (sum uint64) {
	_ = on.Node.Selection(tx).State.View(func(c *kvledger.Context) error {
		t, _ := tallies.Get(c, name)
		sum = t.Sum
		return nil
	})
	return sum
}

// pay adds 1 to the tally that has the payment's name.
func pay(ctx context.Context, on attached, name string) error {
	_, err := on.Send(ctx, name, "add", spec.Args{"name": name, "by": "1"})
	return err
}

// payEachSecond remembers nothing: at each start it asks for all payments since the genesis. Its last one is "end".
func payEachSecond(ctx context.Context, on attached, seconds int) error {
	for i := 0; i <= seconds; {
		due := on.Genesis.Start.Add(time.Duration(i) * time.Second)
		if err := stm.Await(ctx, func(tx *stm.Tx) bool { return env.Reached(tx, due) }); err != nil {
			return err
		}
		name := fmt.Sprint(i)
		if i == seconds {
			name = "end"
		}
		switch err := pay(ctx, on, name); {
		case err == nil:
			i++
		case errors.Is(err, spec.ErrNonceTaken), errors.Is(err, spec.ErrPaymentInDoubt), errors.Is(err, spec.ErrRecordsLost):
			panic(err)
		case errors.Is(err, fault.ErrInjected):
			_ = env.Sleep(ctx, time.Second) // the next wait returns that error
		default:
			return err
		}
	}
	return nil
}

// randomFaults returns steps with so many faults around node3, and the seconds that they take at least.
func randomFaults(r *rand.Rand, count int) (string, int) {
	kinds := []string{
		"kill: node3; wait; restart: node3",
		"restart: node3",
		"kill: [node0, node1]; wait; restart: node3; wait; restart: [node0, node1]",
		"partition: [node3]; wait; restart: node3; wait; heal",
		"pause: node3; wait; resume: node3",
		"fail: {nodes: node3, point: store.stall}; wait; restart: node3",
		"fail: {nodes: node3, point: tx.submit}; wait; restart: node3", // it leaves a record that the pool lacks
	}
	var steps strings.Builder
	var total time.Duration
	for i := range count {
		kind := i // each kind once, and then at random
		if i >= len(kinds) {
			kind = r.IntN(len(kinds))
		}
		for step := range strings.SplitSeq("wait; "+kinds[kind], "; ") {
			if step == "wait" {
				d := time.Duration(1+r.IntN(3000)) * time.Millisecond
				step, total = fmt.Sprint("wait: ", d), total+d
			}
			fmt.Fprintf(&steps, "  - %s\n", step)
		}
	}
	return steps.String(), int(total / time.Second)
}

func TestAnAttachmentPaysOnceThroughKillsAndStalls(t *testing.T) {
	for seed := range uint64(long.N(1, 3)) {
		for _, consensus := range []string{"tendermint", "raft", "praos"}[:long.N(1, 3)] {
			t.Run(fmt.Sprint(consensus, " ", seed), func(t *testing.T) {
				steps, seconds := randomFaults(rand.New(rand.NewPCG(seed, 1)), long.N(10, 100))
				var sums []uint64
				program := freeTally().Spec().Attach("payer", func(_ context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
					if on.Name != "node3" {
						return nil, nil
					}
					s.Go("pay", func(ctx context.Context) error { return payEachSecond(ctx, on, seconds) })
					s.Go("audit", func(ctx context.Context) (err error) {
						sums, err = stm.Query(ctx, func(tx *stm.Tx) (sums []uint64) {
							tx.Check(sumOf(tx, on, "end") > 0) // it has the last nonce
							for i := range seconds {
								sums = append(sums, sumOf(tx, on, fmt.Sprint(i)))
							}
							return sums
						})
						return err
					})
					return nil, nil
				})
				steps += "  - expect: {query: tallies/end, value: {Sum: 1}, within: 10m}\n"
				require.NoError(t, playTally(t, program, "steps:\n"+steps, "--nodes", "4", "--consensus", consensus, "--seed", fmt.Sprint(seed+1)))
				require.Len(t, sums, seconds)
				for i, sum := range sums {
					require.EqualValues(t, 1, sum, "payment %d of %d", i, seconds)
				}
			})
		}
	}
}
