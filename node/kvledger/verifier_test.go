package kvledger_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/store"
)

// unchecked returns the block of a faulty proposer, which holds any transactions beside the results of none.
func (b bare) unchecked(s kvledger.State, slot chain.Slot, raws ...[]byte) chain.Block {
	empty := b.propose(s, slot).Body
	body := cbor.AppendArray(empty[:len(empty)-1], len(raws))
	for _, raw := range raws {
		body = cbor.AppendBytes(body, raw)
	}
	return blockOf(slot, body)
}

func TestNoForgeryInABatchIsRemembered(t *testing.T) {
	for name, present := range map[string]func(bare, [][]byte){
		"from a peer": func(b bare, raws [][]byte) { b.Ledger.(mempool.BatchVerifier).VerifyBatch(raws) },
		"in a block": func(b bare, raws [][]byte) {
			_, err := b.Ledger.Apply(b.Initial, b.unchecked(b.Initial, 1, raws...))
			require.ErrorIs(t, err, sign.ErrSignature)
		},
	} {
		b := openBare(bank(nil), funded(1), store.NewMemory())
		forged := []bool{false, true, true, false, true}
		var raws [][]byte
		for nonce, forge := range forged {
			raw := b.sign(0, uint64(nonce), 0, pay(1, 1))
			if forge {
				raw[len(raw)-10] ^= 1
			}
			raws = append(raws, raw)
		}
		present(b, raws)
		for i, raw := range raws {
			_, err := b.Ledger.Parse(raw)
			if forged[i] {
				require.ErrorIs(t, err, sign.ErrSignature, "%s: transaction %d", name, i)
			} else {
				require.NoError(t, err, "%s: transaction %d", name, i)
			}
		}
	}
}

func TestFalseEvidencePunishesNobody(t *testing.T) {
	app := bank(nil)
	app.Punish = func(c *kvledger.Context, offender sign.PublicKey) error { return c.SetWeight(offender, 0) }
	proposer, validator := openBare(app, funded(1), store.NewMemory()), openBare(app, funded(1), store.NewMemory())
	credulous := proposer.Ledger.(ledger.Slashing)
	credulous.SetEvidenceVerifier(func(ledger.Evidence) error { return nil })
	validator.Ledger.(ledger.Slashing).SetEvidenceVerifier(func(ledger.Evidence) error { return ledger.ErrEvidence })
	raw := credulous.EvidenceTransaction(ledger.Evidence{Offender: key(1).Public()})
	block := proposer.propose(proposer.Initial, 1, raw)
	require.Zero(t, weightIn(must(proposer.Ledger.Apply(proposer.Initial, block)), 1))

	_, err := validator.Ledger.Parse(raw)
	require.ErrorIs(t, err, ledger.ErrEvidence)
	_, err = validator.Ledger.Apply(validator.Initial, block)
	require.ErrorIs(t, err, ledger.ErrEvidence)
}
