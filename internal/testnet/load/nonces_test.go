package load

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

const (
	slowRoundTrip = 100 * time.Millisecond
	slowAccounts  = 64
)

// slowTarget is the only node to know the nonces of its share of the accounts: account i has made
// i transfers. It loses every 40th answer.
type slowTarget struct{ self, nodes, requests int }

func (n *slowTarget) Submit(_ context.Context, raw []byte) (chain.Hash, error) {
	return chain.HashOf(raw), nil
}

func (n *slowTarget) Account(ctx context.Context, address string) (api.Account, error) {
	if err := env.Sleep(ctx, slowRoundTrip); err != nil {
		return api.Account{}, err
	}
	if n.requests++; n.requests%40 == 0 {
		return api.Account{}, errors.New("no answer")
	}
	i, err := strconv.Atoi(address)
	if i%n.nodes != n.self {
		i = 0
	}
	return api.Account{Next: uint64(i)}, err
}

// simulateSlowLoad runs a load on slow nodes until wait returns. It returns the simulated time and
// the first nonce that each account has signed.
func simulateSlowLoad(t *testing.T, nodes int, wait func(context.Context, *Load) error) (took time.Duration, first map[int]uint64) {
	urls, targets := make([]string, nodes), make([]*slowTarget, nodes)
	for i := range nodes {
		urls[i], targets[i] = "node", &slowTarget{self: i, nodes: nodes}
	}
	cfg := newLoad(t, &network{tip: stm.NewVar(chain.Hash{})}, urls...).cfg
	cfg.Reach = func(_ *stm.Tx, node int) Target { return targets[node] }
	cfg.Accounts, first = nil, map[int]uint64{}
	for i := range slowAccounts {
		cfg.Accounts = append(cfg.Accounts, strconv.Itoa(i))
	}
	cfg.Make = func(from, _ int, nonce uint64) ([]byte, error) {
		if _, ok := first[from]; !ok {
			first[from] = nonce
		}
		return []byte{byte(from), byte(nonce)}, nil
	}
	l, err := New(cfg)
	require.NoError(t, err)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		start := env.Now(ctx)
		defer func() { took = env.Since(ctx, start) }()
		ctx, cancel := env.WithTimeout(ctx, time.Minute)
		defer cancel()
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("load", l.Run)
			return errors.Join(wait(ctx, l), l.Stop(ctx))
		})
	}).Err)
	return took, first
}

func TestStartTakesNoLongerWithMoreNodes(t *testing.T) {
	for _, nodes := range []int{1, 5, 50} {
		took, first := simulateSlowLoad(t, nodes, func(ctx context.Context, l *Load) error {
			return reach(ctx, l, func(t Totals) bool { return t.Accepted >= 2*slowAccounts })
		})
		require.Less(t, took, (slowAccounts+10)*slowRoundTrip, "%d nodes", nodes)
		require.Greater(t, len(first), slowAccounts/2)
		for account, nonce := range first {
			require.EqualValues(t, account, nonce, "%d nodes", nodes)
		}
	}
}

func TestStopInterruptsReadingNonces(t *testing.T) {
	took, first := simulateSlowLoad(t, 16, func(ctx context.Context, _ *Load) error { return env.Sleep(ctx, slowRoundTrip) })
	require.LessOrEqual(t, took, 2*slowRoundTrip)
	require.Empty(t, first)
}
