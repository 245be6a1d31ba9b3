package authority

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestFeesOrderABlockAndARivalDisplacesOnlyItsOwnAccounts(t *testing.T) {
	genesis, initial := newGenesis(time.Unix(0, 0), keyOf(0).Public()), State{}
	for i := range 3 {
		initial = initial.Set(keyOf(i).Public(), Account{Balance: 100})
	}
	signed := func(from int, nonce, fee uint64) []byte {
		p := Payment{From: keyOf(from).Public(), To: keyOf(10 + from).Public(), Amount: 1, Nonce: nonce, Fee: fee}
		return must(Sign(genesis, keyOf(from), p))
	}
	script := func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		n := openForgetful(ctx, s, genesis, initial)
		feesOfNextBlock := func() (fees []uint64) {
			at := must(stm.Query(ctx, n.Chain.Selection))
			for _, e := range must(stm.Query(ctx, n.Pool.Snapshot)).FitEntries(at.Tip(), at.State, paymentBytesMax) {
				fees = append(fees, e.X.Fee)
			}
			return fees
		}
		for _, raw := range [][]byte{signed(0, 0, 1), signed(0, 1, 9), signed(1, 0, 5), signed(2, 0, 7)} {
			must(n.Pool.Submit(ctx, raw))
		}
		assert.Equal(t, []uint64{7, 5, 1, 9}, feesOfNextBlock(), "a payment waits for its sender's earlier ones")

		receiveBlock(ctx, t, n, signed(1, 0, 50))
		assert.Equal(t, []uint64{7, 1, 9}, feesOfNextBlock())
		_, err := n.Pool.Submit(ctx, signed(1, 1, 49))
		assert.ErrorIs(t, err, mempool.ErrRefused, "the block has left 49")
		must(n.Pool.Submit(ctx, signed(0, 2, 0)))

		must(n.Pool.Submit(ctx, signed(0, 0, 8)))
		assert.Equal(t, []uint64{8, 9, 7, 0}, feesOfNextBlock(), "a higher fee replaces the payment with its nonce")
		return nil
	}
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, script) }).Err)
}

func TestPaymentWithoutAFeeHasTheBytesOfAChainWithoutFees(t *testing.T) {
	type withoutFee struct {
		From, To      sign.PublicKey
		Amount, Nonce uint64
	}
	stored := must(chain.Marshal(withoutFee{Amount: 1, Nonce: 2}))
	var p Payment
	assert.NoError(t, chain.Unmarshal(stored, &p))
	assert.Equal(t, Payment{Amount: 1, Nonce: 2}, p)
}
