package attach_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/bubbletest"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	unreadSessions = 16
	unreadSides    = 2 * 2 * unreadSessions // two nodes start and serve each
)

// unread is two validators, which need each other's votes. Both sides of all their attached sessions only write.
type unread struct {
	protocol catalog.Entry
	genesis  chain.Genesis
	nodes    [2]atomic.Pointer[coinNode]
	blocked  atomic.Int32 // sides whose write has not returned for seconds
}

func (u *unread) Start(ctx context.Context, s *registry.Scope, b *bubbletest.Boot) error {
	cfg, err := nodetest.OpenCoin(ctx, u.genesis, b.Store)
	if err != nil {
		return err
	}
	cfg.Genesis, cfg.Store, cfg.Peers = u.genesis, b.Store, peers.NewLedger(peers.Config{})
	cfg.Dial = []string{bubbletest.Address(1 - b.Machine)}
	cfg.Engine, err = u.protocol.Engine(catalog.EngineConfig{Genesis: u.genesis, Key: bubbletest.Key(b.Machine), Store: b.Store})
	if err != nil {
		return err
	}
	if cfg.Network, err = b.Network(s, libp2p.Config{}); err != nil {
		return err
	}
	var sessions []mesh.Session
	for i := range unreadSessions {
		sessions = append(sessions, session(i, u.write, u.write))
	}
	cfg.Attachments = only(returning(sessions...))
	n, err := node.Start(ctx, s, cfg)
	u.nodes[b.Machine].Store(n)
	return err
}

// write fills the stream's window, and then keeps the stream open.
func (u *unread) write(ctx context.Context, c p2p.Conn) error {
	for chunk := make([]byte, 32<<10); ; {
		if err := c.Stream.SetWriteDeadline(env.Now(ctx).Add(5 * time.Second)); err != nil {
			return err
		}
		_, err := c.Stream.Write(chunk)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			u.blocked.Add(1)
			return idle(ctx, c)
		}
		if err != nil {
			return err
		}
	}
}

func (*unread) Request(context.Context, int) error { return nil }

func (*unread) Check(context.Context) error { return nil }

// Goal is a block in nearly every slot, while all sides are blocked.
func (u *unread) Goal() func(context.Context) error {
	return func(ctx context.Context) error {
		if blocked := u.blocked.Load(); blocked != unreadSides {
			return fmt.Errorf("%d sides are blocked, want %d", blocked, unreadSides)
		}
		tip := u.nodes[0].Load().Tip
		before := stm.Peek(ctx, tip)
		if err := env.Sleep(ctx, 20*u.genesis.SlotLength); err != nil {
			return err
		}
		if after := stm.Peek(ctx, tip); after.BlockNo < before.BlockNo+18 {
			return fmt.Errorf("the chain has grown from %d to %d in 20 slots", before.BlockNo, after.BlockNo)
		}
		return nil
	}
}

func TestUnreadSessionsHoldUpNoVoteOverQUIC(t *testing.T) {
	protocol := tendermint(t)
	synctest.Test(t, func(t *testing.T) {
		u := &unread{protocol: protocol, genesis: nodetest.Genesis(time.Now().UTC(), 2)}
		var err error
		u.genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(2, 1000))
		require.NoError(t, err)
		require.NoError(t, bubbletest.Run(t, 2, u))
		require.EqualValues(t, unreadSides, u.blocked.Load(), "no session has started again")
	})
}
