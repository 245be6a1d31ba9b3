package hosted

import (
	"slices"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/node/light"
)

// decisionSigners returns node.Finality.Signers for proofs that are decisions of the host.
func decisionSigners(decisions *host.Verifier) func([]ledger.Validator, light.Certificate) ([]sign.PublicKey, error) {
	return func(validators []ledger.Validator, c light.Certificate) (keys []sign.PublicKey, _ error) {
		members, err := consensus.NewSet(signing.Members(validators)...)
		if err != nil {
			return nil, err
		}
		signers, err := decisions.Signers(members, slices.Concat(c.Proof, c.Block.Bytes()))
		for _, id := range signers {
			keys = append(keys, sign.PublicKey([]byte(id)))
		}
		return keys, err
	}
}

// attestationSigners is node.Finality.Signers for the blocks of a DAG.
func attestationSigners(_ []ledger.Validator, c light.Certificate) ([]sign.PublicKey, error) {
	return signing.Attesters(c.Proof), nil
}
