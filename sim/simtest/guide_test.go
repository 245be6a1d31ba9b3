package simtest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

func deposit(ctx context.Context, balance *stm.Var[int]) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		balance.Set(tx, balance.Get(tx)+1)
		return nil
	})
}

// racyDeposit reads outside the transaction, so it can overwrite another deposit.
func racyDeposit(ctx context.Context, balance *stm.Var[int]) error {
	before := balance.Load(ctx)
	return stm.Do(ctx, func(tx *stm.Tx) error {
		balance.Set(tx, before+1)
		return nil
	})
}

func twoDeposits(pay func(context.Context, *stm.Var[int]) error) simtest.Scenario {
	return func(ctx context.Context) error {
		balance := stm.NewVar(0).Label("balance")
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for _, name := range []string{"alice", "bob"} {
				s.Go(name, func(ctx context.Context) error {
					if err := env.Sleep(ctx, time.Hour); err != nil {
						return err
					}
					return pay(ctx, balance)
				})
			}
			return nil
		})
		if got := balance.Load(ctx); err == nil && got != 2 {
			return fmt.Errorf("balance is %d, want 2", got)
		}
		return err
	}
}

func TestDeposits(t *testing.T) {
	simtest.Check(t, twoDeposits(deposit))
	simtest.Explore(t, twoDeposits(deposit))
}

func TestRacyDepositIsFound(t *testing.T) {
	report := simtest.Finds(t, twoDeposits(racyDeposit))
	if !strings.Contains(report, "balance is 1") {
		t.Fatal(report)
	}
}
