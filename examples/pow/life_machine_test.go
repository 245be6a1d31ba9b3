//go:build wide

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// machine runs one node of TestLife.
type machine struct {
	*simnode.Node
	disk     *simdisk.Disk
	dial     []string
	habits   map[string]string // of a guest, by protocol; nil for a correct node
	node     *node             // nil while it is down
	scores   *peers.Ledger
	bans     stm.Var[[]p2p.PeerID] // the correct nodes that scores refuses
	accepted []acceptedWord
	said     error // the last failure of a session, except for resets
}

type acceptedWord struct {
	id   chain.Hash
	name string
}

func (m *machine) id() p2p.PeerID { return p2p.PeerID(m.Name()) }

// submit gives up soon, since the node may be paused.
func (m *machine) submit(ctx context.Context, word string) error {
	ctx, cancel := env.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_, err := m.node.pool.Submit(ctx, []byte(word))
	return err
}

func (m *machine) trace(_ context.Context, f mesh.Failed) {
	if !errors.As(f.Err, new(*p2p.ResetError)) {
		m.said = f.Err
	}
}

// join adds a node that dials one or two older ones.
func (w *world) join(ctx context.Context) *machine {
	m := w.newMachine(ctx, "n")
	for range min(len(w.machines), pick(w, 1, 2)) {
		m.dial = append(m.dial, pick(w, w.machines...).Name())
	}
	m.dial = slices.Compact(m.dial)
	w.machines = append(w.machines, m)
	w.start(ctx, m)
	return m
}

func (w *world) newMachine(ctx context.Context, kind string) *machine {
	m := &machine{Node: simnode.New(ctx, fmt.Sprint(kind, w.names), simnode.Clock{}), disk: simdisk.New(simdisk.Config{})}
	if w.names < 2 { // only these clocks are set, since such a clock costs a step per second and session
		m.UseMonotonicClock()
	}
	w.names++
	return m
}

func (w *world) start(ctx context.Context, m *machine) {
	_ = m.Start(ctx, func(ctx context.Context) error { // it fails only for a node that is up
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { return w.runNode(ctx, s, m) })
		w.fail(fmt.Errorf("%s has ended: %w", m.Name(), err))
		return err
	})
}

// runNode wires a node as the command does, but with words that can expire.
func (w *world) runNode(ctx context.Context, s *registry.Scope, m *machine) error {
	st, err := m.disk.Open(ctx)
	if err != nil {
		return err
	}
	n, err := startWith(ctx, s, st, expiring{}, io.Discard)
	if err != nil {
		return err
	}
	network, err := w.net.Join(ctx, m.id(), simnet.NodeConfig{AcceptMax: 256, Protocols: []string{}, StreamsPeerMax: 32})
	if err != nil {
		return err
	}
	m.node, m.scores = n, peers.NewLedger(peers.Config{})
	config := mesh.Config{Network: network, Sessions: withHabits(n.sessions, m.habits), Dial: m.dial}
	if m.habits == nil {
		config.Scores, config.Tracer = judge{m.scores, w, m}, m.trace
		s.Go("bans", func(ctx context.Context) error { return w.watchBans(ctx, m) })
	}
	return mesh.Run(ctx, config)
}

// watchBans keeps m.bans up to date. It runs on m, since a ban ends by that machine's clock. By the clock
// of the checks, one that began while m was an hour ahead would seem to last an hour longer.
func (w *world) watchBans(ctx context.Context, m *machine) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			var bans []p2p.PeerID
			for _, peer := range w.machines {
				if m.scores.Refused(tx, peer.id()) {
					bans = append(bans, peer.id())
				}
			}
			tx.Check(!slices.Equal(bans, m.bans.Get(tx)))
			m.bans.Set(tx, bans)
			return nil
		})
		if err != nil {
			return err
		}
	}
}

func (w *world) takeDown(ctx context.Context, m *machine, how string) {
	_ = m.Crash(ctx)
	m.node = nil
	switch how {
	case "is killed":
		_ = w.net.Drop(ctx, m.id())
		_ = m.disk.Kill(ctx)
	case "loses power":
		w.late = true
		_ = w.net.Vanish(ctx, m.id())
		_ = m.disk.PowerLoss(ctx)
	case "loses its disk":
		_ = w.net.Drop(ctx, m.id())
		m.disk, m.accepted = simdisk.New(simdisk.Config{}), nil
	}
}
