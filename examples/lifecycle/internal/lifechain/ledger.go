package lifechain

import (
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/lifecycle/internal/lifeprotocol"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle"
)

type op struct { // Exactly one field is set.
	Put *struct {
		Key  uint64
		Text string
	}
	Stake   *struct{ Weight uint64 }
	Upgrade *struct{ Height chain.BlockNo }
}

const (
	releases = 3
	keys     = 64

	// sums holds, for each key, a checksum of all texts that were put there, in their order.
	sums kvledger.Table[uint64, uint64] = "sums"
)

// Chain returns the ledger with all its releases.
func Chain() lifecycle.Chain[kvledger.State, kvledger.Tx] {
	c := lifecycle.Chain[kvledger.State, kvledger.Tx]{Next: next, Faulty: faulty, Vary: lifeprotocol.VaryEntry, MisbehavingPeers: true, LyingMember: true}
	for version := range releases {
		c.Releases = append(c.Releases, release(version).Spec(sums))
	}
	c.Stake = func(_, want uint64) lifecycle.Call {
		return lifecycle.Call{Action: "stake", Args: spec.Args{"weight": strconv.FormatUint(want, 10)}}
	}
	c.Upgrade = func(height chain.BlockNo) lifecycle.Call {
		return lifecycle.Call{Action: "upgrade", Args: spec.Args{"height": strconv.FormatUint(uint64(height), 10)}}
	}
	return c
}

// next makes mostly small transactions, and enough large ones for compact blocks and full ones.
func next(r *rand.Rand) lifecycle.Call {
	size := 1 + r.IntN(32)
	if r.IntN(8) == 0 {
		size = 1 + r.IntN(7000)
	}
	return lifecycle.Call{Action: "put", Args: spec.Args{"key": strconv.Itoa(r.IntN(keys)), "text": strings.Repeat("x", size)}}
}

func release(version int) kvledger.App[op] {
	a := kvledger.App[op]{Name: "chain", Version: uint32(version), Execute: func(c *kvledger.Context, x op) error {
		switch {
		case x.Stake != nil:
			return c.SetWeight(c.Sender, x.Stake.Weight)
		case x.Upgrade != nil:
			return c.Upgrade(uint32(version)+1, x.Upgrade.Height)
		}
		sum, _ := sums.Get(c, x.Put.Key)
		sums.Set(c, x.Put.Key, sum*uint64(31+2*version)+uint64(len(x.Put.Text)))
		return nil
	}}
	a.Punish = func(c *kvledger.Context, _ sign.PublicKey) error { // the weight stays, so that the network still tolerates a fault
		count, _ := sums.Get(c, keys+1)
		sums.Set(c, keys+1, count+1)
		return nil
	}
	if version == 0 {
		return a
	}
	// kvledger refuses a Migrate that looks like a copy of the one before, unless Next has made the version.
	next := release(version - 1).Next()
	next.Execute = a.Execute
	next.Migrate = func(c *kvledger.Context) error {
		for key, sum := range sums.All(c) {
			sums.Set(c, key, sum+uint64(version))
		}
		return nil
	}
	return next
}

func faulty(version int, height chain.BlockNo) spec.Ledger[kvledger.State, kvledger.Tx] {
	a := release(version)
	a.Begin = func(c *kvledger.Context) error {
		if c.Height >= height {
			sums.Set(c, keys, uint64(c.Height))
		}
		return nil
	}
	return a.Spec(sums)
}
