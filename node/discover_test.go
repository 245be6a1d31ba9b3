package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

// TestDiscovery: nodes that know one address find each other, and go on when nobody is there any more.
func TestDiscovery(t *testing.T) {
	const nodes, want = 7, 3
	r := sim.Run(1, func(ctx context.Context) error {
		w := newWorld(ctx, nodes)
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			var all []*replica
			for i := range nodes {
				var dials []int
				if i > 0 {
					dials = []int{0}
				}
				cfg, err := w.config(ctx, i, dials...)
				if err != nil {
					return err
				}
				cfg.Targets = governor.Targets{Known: 20, Established: want, Active: 2 * want}
				n, err := node.Start(ctx, s, cfg)
				if err != nil {
					return err
				}
				all = append(all, n)
			}
			err := within(ctx, time.Minute, func(ctx context.Context) error {
				return until(ctx, "everybody has peers", func(tx *stm.Tx) bool {
					for _, n := range all {
						if len(n.Peers(tx)) < want {
							return false
						}
					}
					return true
				})
			})
			if err != nil {
				return err
			}
			if err := w.Net.Vanish(ctx, name(0)); err != nil {
				return err
			}
			tip, err := stm.Query(ctx, all[1].Tip)
			if err != nil {
				return err
			}
			return within(ctx, time.Minute, func(ctx context.Context) error {
				_, err := agree(ctx, all[1:], tip.BlockNo+5)
				return errors.Join(err, clean(ctx, all...))
			})
		})
	})
	require.NoError(t, r.Err)
}

// TestNobodyVouches: what anybody in the local network may say of addresses fills a quarter of what is known at most, and replaces no address, not even one that
// could not be reached just now.
func TestNobodyVouches(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		w := newWorld(ctx, 1)
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			cfg, err := w.config(ctx, 0)
			if err != nil {
				return err
			}
			cfg.Targets = governor.Targets{Known: 20, Established: 5, Active: 5}
			n, err := node.Start(ctx, s, cfg)
			for i := range 20 {
				err = errors.Join(err, n.Learn(ctx, fmt.Sprint("/here/", i)))
			}
			if err != nil {
				return err
			}
			var known []governor.Peer
			err = until(ctx, "all have failed once", func(tx *stm.Tx) bool {
				known = n.Known(tx)
				return !slices.ContainsFunc(known, func(p governor.Peer) bool { return p.Failed == 0 })
			})
			for _, p := range known {
				err = errors.Join(err, n.Learn(ctx, "/elsewhere/"+string(p.ID)))
			}
			after, failed := stm.Query(ctx, n.Known)
			if err = errors.Join(err, failed); err == nil && len(after) != 5 {
				err = fmt.Errorf("%d addresses", len(after))
			}
			for _, p := range after {
				if p.Addr != "/here/"+string(p.ID) {
					err = errors.Join(err, fmt.Errorf("%s is at %s", p.ID, p.Addr))
				}
			}
			return err
		})
	})
	require.NoError(t, r.Err)
}

// TestStorm: a thousand times a new peer comes, is followed, opens every protocol and leaves. No object, session or goroutine of it is left, and the heap has not grown.
// It runs on goroutines, since a simulation remembers its tasks.
func TestStorm(t *testing.T) {
	long.SkipUnlessWide(t)
	const warm, storm, bound = 200, 1000, 256 << 10
	ctx, cancel := env.WithTimeout(t.Context(), 2*time.Minute) // against a hang; nothing depends on it
	defer cancel()
	require.NoError(t, scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
		w := newWorld(ctx, 1)
		w.Net, w.Genesis.SlotLength = simnet.New(simnet.Config{}), time.Hour
		nodes, err := w.meshOf(ctx, s, 1, nothing)
		if err != nil {
			return err
		}
		tasks := func() int { // that belong to a peer
			dump := registry.Dump(s).String()
			return strings.Count(dump, "task peer ") + strings.Count(dump, "task serve ")
		}
		heap := 0
		for i := range warm + storm {
			if i == warm {
				heap = heapBytes()
			}
			if err := w.visit(ctx, nodes[0], p2p.PeerID(fmt.Sprint(evil, i))); err != nil {
				return fmt.Errorf("visit %d: %w", i, err)
			}
		}
		for tasks() > 0 { // the last ones are ending
			if err := env.Sleep(ctx, time.Millisecond); err != nil {
				return err
			}
		}
		if grown := heapBytes() - heap; grown > bound {
			return fmt.Errorf("%d bytes more after %d visits", grown, storm)
		}
		return w.forgotten(ctx, nodes[0], warm+storm)
	}))
}

// forgotten fails if a handshake of one of so many visitors is still taken for accepted.
func (w world) forgotten(ctx context.Context, n *replica, visitors int) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		for i := range visitors {
			if id := p2p.PeerID(fmt.Sprint(evil, i)); n.Greeted(tx, id) {
				return fmt.Errorf("%s has left, and its handshake is remembered", id)
			}
		}
		return nil
	})
}

// TestHastyVisitors: peers that leave while their handshake is answered, or before they are followed, leave nothing.
func TestHastyVisitors(t *testing.T) {
	const visitors = 20
	simtest.Check(t, func(ctx context.Context) error {
		w := newWorld(ctx, 1)
		w.Net = simnet.New(simnet.Config{})
		proposal := p2ptest.FrameOf(&handshake.MsgPropose{Network: w.Genesis.Network, Genesis: w.Genesis.Hash(), Versions: []uint16{node.VersionMax}})
		return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			nodes, err := w.meshOf(ctx, s, 1, nothing)
			for i := 0; i < visitors && err == nil; i++ {
				var p *puppet
				if p, err = w.puppetAs(ctx, p2p.PeerID(fmt.Sprint(evil, i)), nil); err != nil {
					return err
				}
				if c, e := p.open(ctx, handshake.Protocol().ID()); e == nil {
					_, _ = c.Stream.Write(proposal)
				}
				for range env.Rand(ctx).IntN(3) { // a moment
					_, _ = stm.Query(ctx, nodes[0].Tip)
				}
				p.at.Leave()
			}
			return errors.Join(err, env.Sleep(ctx, time.Minute), w.forgotten(ctx, nodes[0], visitors))
		})
	}, simtest.Runs(20))
}

// visit is one connection of a peer that lets itself be followed, and opens all there is.
func (w world) visit(ctx context.Context, n *replica, id p2p.PeerID) error {
	const ours = 4 // chainsync, blockfetch, txsubmission and keepalive, which the node opens
	p, err := w.puppetAs(ctx, id, nil)
	if err != nil {
		return err
	}
	defer p.at.Leave()
	err = scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("puppet", func(ctx context.Context) error { return p.answer(ctx, s) })
		err := p.greet(ctx)
		for _, protocol := range new(node.Engine).Protocols()[1:] {
			if err == nil {
				_, err = p.open(ctx, protocol)
			}
		}
		if err != nil {
			return err
		}
		err = until(ctx, "it is followed", func(tx *stm.Tx) bool {
			return len(n.Peers(tx)) == 1 && len(n.Sessions(tx)) >= ours
		})
		p.at.Disconnect(name(0), p2p.CodeShutdown)
		return errors.Join(err, until(ctx, "it is gone", func(tx *stm.Tx) bool { return len(n.Known(tx)) == 0 }))
	})
	if errors.Is(err, errDone) { // the puppet was given one more stream while it ended
		return nil
	}
	return err
}
