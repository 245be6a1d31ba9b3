package execution

import (
	"bytes"
	"context"
	"fmt"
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
