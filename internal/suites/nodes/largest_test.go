package nodes

import (
	"encoding/binary"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
)

// padded is a ledger whose bodies are as large as bodies can be: the inner one's, zeros, and its length.
type padded struct {
	node.Ledger[coin.State, coin.Transfer]
}

func (l padded) Body(s coin.State, slot chain.Slot, ts []coin.Transfer) []byte {
	b := l.Ledger.Body(s, slot, ts)
	return binary.BigEndian.AppendUint32(append(b, make([]byte, chain.BodyBytesMax-4-len(b))...), uint32(len(b)))
}

func (l padded) Apply(s coin.State, b chain.Block) (coin.State, error) {
	return l.Ledger.Apply(s, bare(b))
}

func (l padded) Transactions(b chain.Block) ([][]byte, error) { return l.Ledger.Transactions(bare(b)) }

func bare(b chain.Block) chain.Block {
	b.Body = b.Body[:binary.BigEndian.Uint32(b.Body[len(b.Body)-4:])]
	return b
}

// TestLargestBlocks: members agree on blocks with the largest bodies that there are.
func TestLargestBlocks(t *testing.T) {
	for name, agree := range map[string]agreeing{"tendermint": tendermintEngine, "raft": raftEngine} {
		if !long.Runs(name, "raft") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			simulateSeeds(t, 1, 4, agree, func(c *cluster) {
				c.BeforeStart = func(_ int, cfg *core.Config) { cfg.Ledger = padded{cfg.Ledger} }
				c.Start(0, 1, 2, 3)
				c.Agree(4, 0, 1, 2, 3)
			})
		})
	}
}
