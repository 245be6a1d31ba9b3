package app

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// vault is an external signer that hangs on the content "hang".
type vault struct {
	key              sign.PrivateKey
	bindings         int
	open, openAtMost int
}

type boundVault struct{ vault *vault }

func (*vault) Sign(context.Context, sign.Domain, []byte) (sign.Signature, error) {
	panic("the signer is not bound to the store")
}

func (v *vault) ForStore(sign.PublicKey, store.Store) sign.Signer {
	v.bindings++
	return boundVault{v}
}

func (b boundVault) Sign(ctx context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	v := b.vault
	if string(content) == "hang" {
		v.open++
		defer func() { v.open-- }()
		v.openAtMost = max(v.openAtMost, v.open)
		return nil, env.Sleep(ctx, time.Hour)
	}
	return d.Sign(v.key, content), nil
}

func TestAProgramSignsOnlyItsOwnKinds(t *testing.T) {
	genesis, key := chain.Hash{1}, sign.KeyFromSeed([32]byte{1})
	voting, program := splitKey(key, genesis, store.NewMemory())
	require.Nil(t, voting.Signer(), "some protocols need the secret itself")
	own := sign.Domain{Kind: "app/checkpoint", Genesis: genesis}
	signature, err := own.SignContext(t.Context(), program, nil)
	require.NoError(t, err)
	require.NoError(t, own.Verify(key.Public(), nil, signature))
	for _, foreign := range []sign.Domain{signing.Votes("tendermint", genesis), {Kind: own.Kind}} {
		_, err = foreign.SignContext(t.Context(), program, nil)
		require.ErrorContains(t, err, `want a kind that begins with "app/"`)
	}
	_, none := splitKey(sign.PrivateKey{}, genesis, store.NewMemory())
	require.True(t, none.IsZero())
	_, err = own.SignContext(t.Context(), none, nil) // any client can ask a full node
	require.ErrorIs(t, err, sign.ErrSigner)
}

func TestAProgramsFailuresPauseNoVote(t *testing.T) {
	genesis, st, v := chain.Hash{1}, store.NewMemory(), &vault{key: sign.KeyFromSeed([32]byte{1})}
	voting, program := splitKey(sign.ExternalKey(v.key.Public(), v), genesis, st)
	voting = signing.Guarded(voting) // as the engine does
	require.Equal(t, 1, v.bindings, "two bindings would refuse each other")

	own := sign.Domain{Kind: "app/checkpoint", Genesis: genesis}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for range 20 {
				s.Go("client", func(ctx context.Context) error {
					_, err := own.SignContext(ctx, program, []byte("hang"))
					require.ErrorContains(t, err, "no answer within 2s")
					_, err = signing.Votes("tendermint", genesis).SignContext(ctx, voting, nil)
					return err
				})
			}
			return nil
		})
		if err == nil {
			_, err = own.SignContext(ctx, program, nil) // it recovers by itself
		}
		return err
	}).Err)
	require.Equal(t, programRequestsMax, v.openAtMost)
}
