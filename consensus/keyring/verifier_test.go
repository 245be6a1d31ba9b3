package keyring_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/keyring"
)

func TestVerifierRefusesOtherClustersAndAuthorsWithoutAKey(t *testing.T) {
	key, content := sign.KeyFromSeed([32]byte{1}), []byte("vote")
	public := key.Public()
	live := sign.Domain{Kind: "vote", Version: 1, Genesis: chain.Hash{1}}
	rehearsal := sign.Domain{Kind: "vote", Version: 1, Genesis: chain.Hash{2}}
	claims := []consensus.Claim{
		{Author: consensus.ID(public[:]), Content: content, Signature: live.Sign(key, content)},
		{Author: consensus.ID(public[:]), Content: content, Signature: rehearsal.Sign(key, content)},
		{Author: "alice", Content: content, Signature: live.Sign(key, content)},
	}
	require.Equal(t, []int{1, 2}, keyring.Verifier(live, nil)(claims))
	require.Equal(t, []int{1}, keyring.Verifier(live, func(consensus.ID) (sign.PublicKey, error) { return public, nil })(claims))
}
