package hosted_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
)

func TestValidatorsChange(t *testing.T) {
	simulate(t, sample("jolteon", bft+moreBFT), func(c *cluster) {
		c.Tune = func(i int, cfg *config, h *hosted.Config) { cfg.Retain, h.Key, h.Standby = 8, key(i), true }
		c.Start(0, 1, 2, 3)
		c.Reach(10, 0)
		c.At[4].Join = true
		c.Start(4)
		c.Reach(11, 4)
		c.send(4, 4, coin.Transfer{Kind: coin.Bond, Amount: 9000})
		c.send(4, 1, coin.Transfer{Kind: coin.Bond, Amount: 9000})
		c.send(4, 0, coin.Transfer{Kind: coin.Unbond, Amount: 1000})
		c.weighs(1, 0, 0)
		c.Crash(0, 1, 2, 3, 4)
		c.Start(1, 2, 3, 4)
		c.weighs(4, 0, 0)
		c.weighs(1, 0, 0)
		c.Crash(2, 3) // leaves two of four by count, and nine tenths by weight, which also suits Algorand and Snowman
		c.Reach(c.Height(1)+6, 1, 4)
		if _, traits := protocol(c.name).Describe(); traits.Rotates {
			c.Positive(nodetest.Query(c, c.Node(4).Forged))
		}
		status := c.Status(4)
		c.True(status.Voting)

		client := c.lightClient(light.Config{Source: c.Node(4)})
		_, err := client.Verify(c.Ctx, 0)
		c.NoError(err)
		c.Equal(status.Epoch, client.Trust().Changes)
		c.ElementsMatch(nodetest.Query(c, c.Node(4).Epoch).Validators, client.Trust().Validators)
		c.Unblamed(1, 4)

		c.Crash(4)
		c.Wipe(4)
		c.Start(4)
		c.ErrorIs(c.Ended(4), node.ErrNotJoined)
		c.ErrorContains(c.Ended(4), "may have voted")

		c.Crash(4)
		c.Wipe(4)
		c.At[4].Join = false
		c.Start(4)
		c.ErrorIs(c.Ended(4), node.ErrStoreLost)
	})
}

// twin signs with the key of validator 3 and makes other blocks.
type twin struct {
	coin.Ledger
	genesis chain.Hash
}

func (l twin) Body(s coin.State, slot chain.Slot, ts []coin.Transfer) []byte {
	return l.Ledger.Body(s, slot, append(ts, coin.Sign(key(5), l.genesis, coin.Transfer{To: address(9), Amount: 1, Fee: 1, Nonce: s.Account(address(5)).Next})))
}

func TestEquivocationIsSlashed(t *testing.T) {
	simulate(t, bft+" leaderschedule grandpa-babe", func(c *cluster) {
		c.Tune = func(i int, cfg *config, h *hosted.Config) {
			if i == 4 {
				h.Key, cfg.Ledger = key(3), twin{cfg.Ledger.(coin.Ledger), c.Genesis.Hash()}
			}
		}
		c.BeforeStart = func(i int, cfg *config) {
			if i == 4 {
				cfg.Engine.Key = sign.PrivateKey{} // it claims no store
			}
		}
		c.Start(0, 1, 2, 3, 4)
		c.At[3].MayFail, c.At[4].MayFail = true, true // a validator stops when it notices its twin
		c.Await(0, "slashing", func(tx *stm.Tx, n *replica) bool { return n.Selection(tx).State.Stakes()[3].Slashed })
		if c.name != "leaderschedule" {
			c.weighs(0, 3, 0)
		}
		q := slices.Concat(nodetest.Query(c, c.Node(0).Equivocations), nodetest.Query(c, c.Node(1).Equivocations), nodetest.Query(c, c.Node(2).Equivocations))[0]
		c.EqualValues(3, q.Member)
		for _, forged := range []ledger.Evidence{
			{Offender: key(2).Public(), First: q.First, Second: q.Second},
			{Offender: q.Key, First: q.First, Second: q.First},
			{Offender: q.Key, First: q.First, Second: q.Second[:9]},
		} {
			_, err := c.Node(0).Pool().Submit(c.Ctx, coin.Transfer{Evidence: &forged}.Bytes())
			c.ErrorIs(err, ledger.ErrEvidence)
		}
	})
}

// careless names an invalid set once account 9 has 1, 2 or 3 coins.
type careless struct{ coin.Ledger }

func (l careless) EpochAt(s coin.State, slot chain.Slot) (ledger.Epoch, bool) {
	e, settled := l.Ledger.EpochAt(s, slot)
	v := e.Validators[0]
	if n := s.Account(address(9)).Balance; n > 0 {
		e.Validators = [][]ledger.Validator{nil, {v, v}, {v, {Weight: math.MaxUint64}}}[n-1]
	}
	return e, settled
}

func TestInvalidValidatorUpdatesAreRejected(t *testing.T) {
	simulate(t, bft, func(c *cluster) {
		c.Genesis.Keys = c.Genesis.Keys[:1]
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.Ledger = careless{cfg.Ledger.(coin.Ledger)} }
		c.Start(0)
		c.Reach(1, 0)
		pool := c.Node(0).Pool()
		for i, want := range []string{"empty", "duplicate key", "overflows"} {
			id, err := pool.Submit(c.Ctx, coin.Sign(key(5), c.Genesis.Hash(), coin.Transfer{To: address(9), Amount: uint64(i + 1), Fee: 1}).Bytes())
			c.NoError(err)
			c.Reach(c.Height(0)+3, 0)
			err = nodetest.Query(c, func(tx *stm.Tx) error { return pool.Status(tx, id).Err })
			c.ErrorIs(err, ledger.ErrValidators)
			c.ErrorContains(err, want)
		}
		c.Len(nodetest.Query(c, c.Node(0).Epoch).Validators, 1)
	})
}

func TestValidatorRejoinsFromCheckpoint(t *testing.T) {
	tolerant := strings.Replace(bft+moreBFT, "snowman", "", 1) // which needs all of four validators
	simulate(t, sample("jolteon", tolerant), func(c *cluster) {
		c.Start(0, 1, 2, 3)
		c.Reach(4, 3)
		c.Crash(3)
		stopped := env.Now(c.Ctx)
		c.Sleep(20 * time.Second)
		c.NoError(c.Rejoin(3, c.Checkpoint(0), recovery.Config{Genesis: c.Genesis, Key: key(3), Stopped: stopped, Protocol: protocol(c.name)}))
		c.Crash(2, 3)
		c.Start(3)
		c.Reach(c.Height(0)+4, 0, 3)
		c.Empty(nodetest.Query(c, c.Node(0).Equivocations))
	})
}

// The stake changes in nearly every block while nodes lose power, often just as they store one.
func TestPowerLossDuringValidatorChanges(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, sample("tendermint", bft+moreBFT), func(c *cluster) {
		c.slots(time.Second, 1)
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.Retain = 12 }
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		random := env.Rand(c.Ctx)
		for nonce := range uint64(long.N(8, 20)) {
			c.send(0, 1, coin.Transfer{Kind: coin.Bond, Amount: 1, Nonce: nonce})
			c.Sleep(time.Duration(random.IntN(4)) * time.Millisecond)
			victims := random.Perm(validators)[:1+random.IntN(validators)]
			height := c.Height(0)
			c.Crash(victims...)
			c.Start(victims...)
			c.Reach(height, 0, 1, 2, 3)
		}
		c.At[4].Join = true
		c.Start(4)
		c.Reach(c.Height(0)+3, 4)
		client := c.lightClient(light.Config{Source: c.Node(4)})
		_, err := client.Verify(c.Ctx, 0)
		c.NoError(err)
		c.Greater(client.Trust().Changes, uint64(5))
		c.Unblamed(0, 1, 2, 3, 4)
	})
}
