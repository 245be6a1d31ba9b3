package kvledgertest

import (
	"fmt"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
	"github.com/synodkit/synod/node/testnet/spec"
)

// Call returns what a node answers for one of App.Views after the chain's last block. It also verifies
// the answer as a light client does, and fails the test if the results differ. It then repeats the call
// with larger numbers, as [Chain.CheckNumbers] does.
func Call[T, Q, A any](c *Chain[T], view kvledger.View[Q, A], args Q) (answer A, err error) {
	c.t.Helper()
	err = c.call(c.app.Spec(), string(view), &args, &answer, c.app.Budget)
	return answer, err
}

func (b *blocks) call(l spec.Ledger[kvledger.State, kvledger.Tx], view string, args, answer any, budget uint32) error {
	b.t.Helper()
	query, err := valuecodec.ViewQuery(view, args)
	if err != nil {
		return err
	}
	direct, _, err := l.Query(b.state, query)
	if err != nil {
		return err
	}
	if b.tip.BlockNo > 0 { // a proof needs a block
		b.must("verifying view "+view, b.verifyQuery(l, query, direct))
	}
	copied, err := copyOf(args)
	b.must("copying the arguments", err)
	b.must("view "+view, b.checkViewNumbers(l, view, copied, budget))
	return valuecodec.UnmarshalHex(direct, answer)
}

func (b *blocks) verifyQuery(l spec.Ledger[kvledger.State, kvledger.Tx], query, want string) error {
	proof, err := l.ProveQuery(b.state, query)
	if err != nil {
		return err
	}
	proven, _, err := l.VerifyQuery(b.genesis, b.last, query, proof)
	if err == nil && proven != want {
		return fmt.Errorf("it is not deterministic: one call has answered %.200s, and another %.200s", want, proven)
	}
	return err
}
