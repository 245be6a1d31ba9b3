package kvledgertest

import (
	"errors"
	"fmt"
	"reflect"
	"runtime/metrics"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	allowanceMin     = 64 << 20 // bytes that a number may add to the allocations of a call
	allowancePerWork = 4 << 10  // the same for each unit of App.Budget, since a loop that the budget ends is bounded
	growth           = 4        // from one value of a number to the next
	measurements     = 3        // must all exceed the allowance, since parallel tests allocate too
)

// CheckNumbers fails the test if a caller's number decides how much a view or an action allocates, as in
// make([]string, 0, args.Limit). Go cannot recover from a lack of memory, so one request could end a node,
// and one transaction all of them.
//
// It tries each of App.Views and each action on the state after the last block, which stays as it is. Each
// number of the arguments rises to its maximum in turn. An error, a panic and a spent budget are no failures.
// A loop that neither allocates nor spends its budget runs until the test's timeout, which prints its stack.
//
// The other arguments are made up. If an action refuses those early, as one for an existing order does, give
// an example that it accepts from the sender. [Call] does the same for a view.
func (c *Chain[T]) CheckNumbers(sender sign.PrivateKey, examples ...T) {
	c.t.Helper()
	l := c.app.Spec()
	for _, view := range l.Views {
		for _, args := range samplesOf(view.Args) {
			c.must("view "+view.Name, c.checkViewNumbers(l, view.Name, args, c.app.Budget))
		}
	}
	txs := sampleTransactions(reflect.TypeFor[T]())
	for _, example := range examples {
		tx, err := copyOf(&example)
		c.must("copying an example", err)
		txs = append(txs, tx)
	}
	for _, tx := range txs {
		var refusal error
		c.must("an action", checkNumbers(tx, c.app.Budget, func() {
			raw, err := c.sign(sender, tx.Interface().(T))
			if err == nil {
				_, err = l.Simulate(c.genesis.Hash(), c.state, raw)
			}
			if err != nil && !errors.Is(err, kvledger.ErrMalformed) {
				refusal = err
			}
		}))
		if refusal != nil {
			c.t.Logf("kvledgertest: CheckNumbers could not try an action with all values: %v", refusal)
		}
	}
}

// sampleTransactions returns samples of each action. A type is either one action, or has a pointer for
// each. This returns the samples for both forms, and App.Sign refuses those that set several actions.
func sampleTransactions(t reflect.Type) []reflect.Value {
	all := samplesOf(t)
	for f := range t.Fields() {
		if f.IsExported() && f.Type.Kind() == reflect.Pointer {
			for _, args := range samplesOf(f.Type) {
				tx := reflect.New(t).Elem()
				tx.FieldByIndex(f.Index).Set(args)
				all = append(all, tx)
			}
		}
	}
	return all
}

// copyOf returns an addressable copy of what v points to, which shares no memory with it.
func copyOf(v any) (reflect.Value, error) {
	copied := reflect.New(reflect.TypeOf(v).Elem())
	raw, err := valuecodec.Marshal(v)
	if err == nil {
		err = valuecodec.Unmarshal(raw, copied.Interface())
	}
	return copied.Elem(), err
}

func (b *blocks) checkViewNumbers(l spec.Ledger[kvledger.State, kvledger.Tx], view string, args reflect.Value, budget uint32) error {
	return checkNumbers(args, budget, func() {
		if query, err := valuecodec.ViewQuery(view, args.Addr().Interface()); err == nil {
			_, _, _ = l.Query(b.state, query) // an error harms only the caller
		}
	})
}

// checkNumbers raises each number within args in turn, and measures what call allocates.
//
// The maximum alone would not do. Go ignores such a size for a map, grants 4 GiB without a sign, and ends
// the test at 64 GiB. So a number rises in steps, and the check stops before the memory runs out.
func checkNumbers(args reflect.Value, budget uint32, call func()) error {
	allowance := max(allowanceMin, allowancePerWork*uint64(budget))
	measure := func() uint64 {
		if _, ok := encodeSample(args); !ok { // no caller can send it
			return 0
		}
		before := allocatedBytes()
		call()
		return allocatedBytes() - before
	}
	for _, n := range numbersIn(args.Type().Name(), args) {
		n.set(1)
		limit := measure() + allowance
		for value := uint64(1); value < n.max; {
			if value > n.max/growth {
				value = n.max
			} else {
				value *= growth
			}
			n.set(value)
			allocated := measure()
			for i := 1; i < measurements && allocated > limit; i++ {
				allocated = min(allocated, measure())
			}
			if allocated > limit {
				return fmt.Errorf("it allocates %d MiB if %s is %d, limit is %d MiB. Any caller could end a node with a larger number: "+
					"refuse that, or bound it, as in min(n, 100)", allocated>>20, n.name, value, limit>>20)
			}
		}
		n.restore()
	}
	return nil
}

// allocatedBytes returns how much the process has allocated so far.
func allocatedBytes() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
