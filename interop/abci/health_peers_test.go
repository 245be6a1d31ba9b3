package abci

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

func (n *testNode) awaitCondition(kind health.Kind, cause string) {
	ctx, cancel := env.WithTimeout(n.t.Context(), 2*time.Minute) // against a hang
	defer cancel()
	pattern := regexp.MustCompile(cause)
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		c, _ := n.Health().Get(tx, kind)
		tx.Check(pattern.MatchString(c.Cause))
		return nil
	})
	all := stm.Peek(n.t.Context(), n.Health().Conditions)
	require.NoError(n.t, err, "want %s: %s, got %v", kind, cause, all)
}

func TestAValidatorWithALaterGenesisIsNamed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	var first *testNode
	for i := range 3 {
		first = c.startKVStore(i)
	}
	c.editGenesis(`"genesis_time":"20`, `"genesis_time":"21`)
	other := c.startKVStore(3)
	first.awaitCondition(health.Unreachable, `\(other genesis or protocol\): node3`)
	first.awaitCondition(health.AbsentValidators, validatorName(consensus.ID(update(3, 0).PubKeyBytes))+", with weight 10 of 40; weight 3 may still fail")
	other.awaitCondition(health.Starting, "the genesis starts at 21")
}

func TestAChainWithoutEmptyBlocksNamesAStoppedValidator(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	c.base.EmptyInterval = time.Hour
	var first *testNode
	for i := range 3 {
		first = c.startKVStore(i)
	}
	first.reach(1)
	last := c.startKVStore(3)

	// The last validator has missed the first block, and only a transaction gives it another turn.
	ctx, cancel := env.WithTimeout(t.Context(), 2*time.Minute) // against a hang
	defer cancel()
	for i := 0; ; i++ {
		seen, err := stm.Query(ctx, first.Participation)
		require.NoError(t, err)
		if seen.Weight(health.PresenceActive) == 40 {
			break
		}
		first.include(fmt.Sprint("turn=", i))
		require.NoError(t, env.Sleep(ctx, 200*time.Millisecond), "got %v", seen)
	}
	last.stop()
	first.awaitCondition(health.AbsentValidators, validatorName(consensus.ID(update(3, 0).PubKeyBytes))+", with weight 10 of 40")
}
