package execution

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// narrow is a ledger whose blocks hold one transaction, and none that sorts before from.
type narrow struct {
	Ledger
	from    string
	checked int
}

func (*narrow) Parse(raw []byte) (any, error) { return string(raw), nil }

func (l *narrow) Check(s, _ any) (any, error) {
	l.checked++
	return s, nil
}

func (l *narrow) Body(_ any, _ chain.Slot, txs []any) []byte {
	for _, x := range txs {
		if x.(string) >= l.from {
			return []byte(x.(string))
		}
	}
	return nil
}

func (*narrow) Transactions(b chain.Block) ([][]byte, error) { return bytes.Fields(b.Body), nil }

func TestFillChecksOnlyAsFarAsItMust(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		l := new(narrow)
		pool, err := mempool.Open(ctx, s, mempool.Config[any, any]{
			Ledger: l, Store: store.NewMemory(), K: 1,
			Selection: func(*stm.Tx) (chain.Fragment, any) { return chain.Fragment{}, "" },
			Block:     func(context.Context, chain.Point) (chain.Block, error) { return chain.Block{}, nil },
		})
		require.NoError(t, err)
		for i := range 1000 {
			require.NoError(t, pool.Offer(ctx, fmt.Appendf(nil, "%03d", i)))
		}
		undecided := Executed{Tip: chain.Tip{BlockNo: 1}, State: ""}
		b := &Builder{Executor: New(l, Extensions{}, ledger.Epoch{}), On: undecided, BodyBytesMax: 30}
		b.Pool, err = stm.Query(ctx, pool.Snapshot)
		for from, checksMax := range map[string]int{"000": 100, "999": 5000} {
			*l = narrow{from: from}
			_, body := b.Fill()
			require.Equal(t, from, string(body))
			require.Less(t, l.checked, checksMax)
		}
		return err
	}))
}

// counters is a ledger whose transactions are a letter and a digit, which counts from 0 for each letter.
type counters struct {
	narrow
	mempool.Describer[any]
}

func (l *counters) Check(s, x any) (any, error) {
	l.checked++
	seen := s.(string)
	tx := x.(string)
	if strings.Count(seen, tx[:1]) != int(tx[1]-'0') {
		return s, fmt.Errorf("%s is out of order", tx)
	}
	return seen + tx, nil
}

func (*counters) Traits(x any) mempool.Traits { return mempool.Traits{Parts: []string{x.(string)[:1]}} }

func TestBestWithoutChecksOnlyDependents(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		l := new(counters)
		pool, err := mempool.Open(ctx, s, mempool.Config[any, any]{
			Ledger: &l.narrow, Store: store.NewMemory(), K: 1,
			Selection: func(*stm.Tx) (chain.Fragment, any) { return chain.Fragment{}, "" },
			Block:     func(context.Context, chain.Point) (chain.Block, error) { return chain.Block{}, nil },
		})
		require.NoError(t, err)
		for tx := range strings.FieldsSeq("a0 b0 a1 a2 b1 c0 d0") {
			require.NoError(t, pool.Offer(ctx, []byte(tx)))
		}
		b := &Builder{Executor: New(l, Extensions{Describer: l}, ledger.Epoch{}), On: Executed{State: ""}}
		b.Pool, err = stm.Query(ctx, pool.Snapshot)
		l.checked = 0
		var best []string
		for _, e := range b.BestWithout(map[chain.Hash]bool{chain.HashOf([]byte("a1")): true}, 8) {
			best = append(best, string(e.Raw))
		}
		require.Equal(t, []string{"a0", "b0", "b1", "c0"}, best)
		require.Equal(t, 2, l.checked)
		return err
	}))
}

func TestNothingFollowsTransactionsThatAreNoLongerValidInOrder(t *testing.T) {
	b := &Builder{Executor: New(new(counters), Extensions{}, ledger.Epoch{}), On: Executed{State: ""}, BodyBytesMax: 100}
	line := []mempool.Entry[any]{{X: "b0"}}
	taken, _ := b.following([]mempool.Entry[any]{{X: "a0"}, {X: "a1"}}, line)
	require.Equal(t, line, taken)
	taken, _ = b.following([]mempool.Entry[any]{{X: "a1"}}, line)
	require.Empty(t, taken)
}
