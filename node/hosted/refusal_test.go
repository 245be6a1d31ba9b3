package hosted_test

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/store"
)

// disputedHeight follows a snapshot, which in turn follows the leader's last marker.
const disputedHeight = chain.BlockNo(10)

var errDisputed = errors.New("this release refuses the block")

// crashAtDisputedBlock stops three members when only the leader knows that a block is committed. From
// their next start on, the ledgers of the followers refuse it.
func crashAtDisputedBlock(c *cluster) (leader int, followers []int) {
	c.Genesis.Keys = c.Genesis.Keys[:3]
	c.Start(0, 1, 2)
	c.Reach(2, 0, 1, 2)
	for i := range 3 {
		if nodetest.Query(c, c.Node(i).Forged) > 0 {
			leader = i
		} else {
			followers = append(followers, i)
		}
	}
	c.Reach(disputedHeight, leader)
	disputed := c.Tip(leader).Point.Hash
	c.Crash(0, 1, 2)
	c.Tune = func(i int, cfg *config, _ *hosted.Config) {
		cfg.Ledger = watched{cfg.Ledger.(coin.Ledger), func(b chain.Block) error {
			if i != leader && b.Header.Hash() == disputed {
				return errDisputed
			}
			return nil
		}}
	}
	return leader, followers
}

func TestBlockAfterASnapshotIsNotSkipped(t *testing.T) {
	simulate(t, "raft zab kraft", func(c *cluster) {
		leader, followers := crashAtDisputedBlock(c)
		c.Start(followers...)
		for _, i := range followers {
			c.At[i].MayFail = true
		}
		c.Sleep(20 * time.Second)
		c.Start(leader)
		for _, i := range followers {
			c.ErrorIs(c.Ended(i), node.ErrDiverged)
			c.ErrorIs(c.Ended(i), errDisputed)
		}
		c.Crash(followers...)
		c.Tune = func(int, *config, *hosted.Config) {}
		c.Start(followers...)
		c.Reach(disputedHeight+2, 0, 1, 2)
	})
}

// coverageCounter is Raft with a machine that counts the entries that no marker covers.
type coverageCounter struct {
	host.Protocol
	host.StateMachine
	uncovered *int
}

func (p coverageCounter) New(c host.Config) (*host.Replica, error) {
	p.StateMachine = c.Log.Machine
	c.Log.Machine = p
	return p.Protocol.New(c)
}

func (p coverageCounter) Apply(ctx context.Context, at uint64, command []byte) ([]byte, error) {
	result, err := p.StateMachine.Apply(ctx, at, command)
	if covered, _ := binary.Uvarint(result); covered == 0 {
		*p.uncovered++
	}
	return result, err
}

// A block is overdue at each election. A member that refused it would skip it if it had no marker.
func TestReelectedLeaderMarksItsFirstBlock(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		c.slots(5*time.Second, 3)
		c.Genesis.Keys = c.Genesis.Keys[:2]
		c.Tune = func(_ int, _ *config, h *hosted.Config) { h.Timeout = 500 * time.Millisecond }
		uncovered := 0
		for i := range 2 {
			c.At[i].Engine = func(h hosted.Config) (*node.Engine, error) {
				return hosted.New(coverageCounter{Protocol: raft.FixedProtocol(), uncovered: &uncovered}, h)
			}
		}
		c.Start(0, 1)
		c.Reach(1, 0, 1)
		for range 5 {
			c.Part(0)
			c.Sleep(6 * time.Second)
			c.Heal()
			c.Reach(c.Height(0)+2, 0, 1)
		}
		c.Zero(uncovered)
	})
}

// The log of v0.1.0 may end with a block that no ledger accepts.
func TestStoreWithoutAMarkerSkipsARefusedBlock(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		_, followers := crashAtDisputedBlock(c)
		c.BeforeStart = func(_ int, cfg *config) {
			var b store.Batch
			b.Delete([]byte("order/raft/marked"))
			ticket, err := cfg.Store.Apply(c.Ctx, &b, store.Durable)
			c.NoError(err)
			c.NoError(ticket.Wait(c.Ctx))
		}
		c.Start(followers...)
		c.Reach(disputedHeight+2, followers...)
	})
}
