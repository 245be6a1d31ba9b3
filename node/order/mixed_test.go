package order_test

//lint:file-ignore SA1019 this package implements the deprecated node.Order

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// versioned is an order that opens its sessions as if each node had the given version.
type versioned struct {
	node.Order
	self     p2p.PeerID
	versions map[p2p.PeerID]uint16
}

func (v versioned) Engine() *node.Engine {
	e := *v.Order.(interface{ Engine() *node.Engine }).Engine()
	e.Sessions = slices.Clone(e.Sessions)
	for i, s := range e.Sessions {
		e.Sessions[i].Since, e.Sessions[i].Before = 0, 0
		e.Sessions[i].Start = func(ctx context.Context, c p2p.Conn) error {
			if shared := min(v.versions[v.self], v.versions[c.Peer]); shared >= s.Since && (s.Before == 0 || shared < s.Before) {
				return s.Start(ctx, c)
			}
			c.Stream.Reset(p2p.CodeShutdown)
			return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry })
		}
	}
	return &e
}

// Each node in turn is away for a while and returns upgraded. In the ring, messages then cross old
// and new sessions.
func TestRollingUpgradeOfTheSessions(t *testing.T) {
	long.SkipUnlessWide(t)
	const n = 4
	mesh, ring := func(_, _ int) bool { return true }, func(i, j int) bool { return j == (i+1)%n }
	for version, dials := range map[uint16]func(i, j int) bool{4: mesh, 5: ring} {
		if !long.Runs(version, 5) {
			continue
		}
		for name, agree := range map[string]agreeing{"tendermint": order.Tendermint, "raft": order.Raft} {
			t.Run(fmt.Sprint(name, " from version ", version), func(t *testing.T) {
				simulate(t, n, func(c order.Config) (node.Order, error) { c.Recent = 2; return agree(c) }, func(c *cluster) {
					versions := map[p2p.PeerID]uint16{}
					for i := range n {
						versions[nameOf(i)] = version
					}
					c.Topology(dials)
					c.BeforeStart = func(i int, cfg *core.Config) { cfg.Order = versioned{cfg.Order, nameOf(i), versions} }
					c.Start(c.All()...)
					c.converge(20*time.Second, 2, c.All()...)
					for i := range n {
						height := c.Height(i)
						c.Crash(i)
						c.converge(40*time.Second, height+5, c.Except(i)...)
						versions[nameOf(i)] = node.VersionHost
						c.Start(i)
						c.Sleep(10 * time.Second) // the longest pause between dials
						c.converge(10*time.Second, c.Height((i+1)%n)+3, c.All()...)
					}
					for i := range n {
						c.Unblamed(i)
					}
				})
			})
		}
	}
}
