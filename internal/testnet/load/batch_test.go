package load

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// lossyTarget serves a network in a simulation, and loses the answer to every third request.
type lossyTarget struct {
	*network
	requests, largest int
}

func (n *lossyTarget) SubmitBatch(_ context.Context, raws [][]byte) []error {
	n.requests, n.largest = n.requests+1, max(n.largest, len(raws))
	errs := make([]error, len(raws))
	for i, raw := range raws {
		status, _ := n.post(raw)
		if n.requests%3 == 0 {
			errs[i] = errors.New("no answer")
		} else if status != http.StatusAccepted {
			errs[i] = &api.StatusError{Status: status}
		}
	}
	return errs
}

func (n *lossyTarget) Submit(ctx context.Context, raw []byte) (chain.Hash, error) {
	return chain.HashOf(raw), n.SubmitBatch(ctx, [][]byte{raw})[0]
}

func (n *lossyTarget) Account(_ context.Context, address string) (api.Account, error) {
	return api.Account{Next: n.nonces[address]}, nil
}

func TestBatchesSignEachNonceOnce(t *testing.T) {
	n := &lossyTarget{network: &network{tip: stm.NewVar(chain.Hash{}), nonces: map[string]uint64{}}}
	cfg, signed := newLoad(t, n.network, "node").cfg, map[string]int{}
	sign := cfg.Make
	cfg.Rate, cfg.Batches, cfg.Reach = 2000, true, func(*stm.Tx, int) Target { return n }
	cfg.Make = func(from, to int, nonce uint64) ([]byte, error) {
		signed[fmt.Sprint(from, nonce)]++
		return sign(from, to, nonce)
	}
	l, err := New(cfg)
	require.NoError(t, err)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("load", l.Run)
			return errors.Join(reach(ctx, l, func(t Totals) bool { return t.Accepted >= 100 }), l.Stop(ctx))
		})
	}).Err)
	require.Greater(t, n.largest, 7)
	for transfer, times := range signed {
		require.Equal(t, 1, times, transfer)
	}
	for _, accepted := range l.Outstanding(0) {
		require.Contains(t, n.pending, accepted.ID)
	}
}
