package app

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
)

// quietCore makes no block after slot 0.
type quietCore struct{ Core }

func (quietCore) Tip(*stm.Tx) chain.Tip { return chain.Tip{} }

type emptyPool struct{ states }

func (emptyPool) account(context.Context, string) (spec.Account, error) { return spec.Account{}, nil }

type emptyState struct{ ledgerState }

func (emptyState) account(string) (spec.Account, error) { return spec.Account{}, nil }

func TestDryRunOfAQuietChainIsNotCurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		n := &Node{Core: quietCore{}, states: emptyPool{}, app: new(App)}
		n.cfg.Genesis = chain.Genesis{Start: env.Now(ctx), SlotLength: time.Second}
		require.NoError(t, env.Sleep(ctx, time.Minute-time.Second))
		require.True(t, n.isCurrent(ctx, emptyState{}, nil))
		require.NoError(t, env.Sleep(ctx, time.Second))
		require.False(t, n.isCurrent(ctx, emptyState{}, nil))
	})
}
