package host

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/stm"
)

// replica implements [Replica].
type replica struct {
	name   string
	traits Traits
	config Config
	driver driver
	net    *sessions
	phase  *stm.Var[runPhase]

	family *family // nil for a crash-tolerant log, whose gossip stays empty
	gossip gossipState
	stored decisions.Reader

	versions *versionKeeper // nil for a log
}

// driver is the part of a replica that depends on the shape of its protocol.
type driver interface {
	run(ctx context.Context) error
	status(tx *stm.Tx) Status
	height(tx *stm.Tx) uint64
	members(tx *stm.Tx) *consensus.Set
	take(tx *stm.Tx, to consensus.ID) [][]byte
	serveSnapshot(ctx context.Context, from consensus.ID, request []byte) ([]byte, error)
	fetchSnapshot(ctx context.Context, ask AskSnapshot) error // waits for a need, and makes one attempt
	snapshotNow(ctx context.Context) (uint64, error)
	deliver(tx *stm.Tx, from consensus.ID, messages [][]byte) error
}

type runPhase uint8

const (
	beforeRun runPhase = iota
	duringRun
	afterRun
)

// newReplica returns a replica that still needs its driver. c has been validated.
func newReplica(p Protocol, c Config) *replica {
	name, traits := p.Describe()
	return &replica{
		name: name, traits: traits, config: c,
		phase:  stm.NewVar(beforeRun).Label(name + " phase"),
		gossip: newGossipState(name, c.Limits.QueueBytes),
	}
}

func (r *replica) Run(ctx context.Context) error {
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if r.phase.Get(tx) == duringRun {
			return ErrRunning
		}
		r.phase.Set(tx, duringRun)
		return nil
	})
	if err != nil {
		return err
	}
	defer r.phase.Store(ctx, afterRun)
	keys, err := r.claimKeys(ctx)
	if err != nil {
		return err
	}
	defer keys.Release()
	return r.runWithSessions(ctx)
}

func (r *replica) SetHistory(ctx context.Context, start *Checkpoint, keep int) error {
	switch {
	case r.phase.Load(ctx) == duringRun:
		return ErrRunning
	case keep < 1:
		return fmt.Errorf("%w: Keep is %d, want 1 or more", ErrConfig, keep)
	}
	r.config.Start, r.config.Keep, r.config.SnapshotEvery = start, keep, min(r.config.SnapshotEvery, keep)
	return nil
}

func (r *replica) Status(tx *stm.Tx) Status {
	s := r.driver.status(tx)
	s.Protocol, s.Running = r.name, r.phase.Get(tx) == duringRun
	for i := range s.Members {
		m := &s.Members[i]
		m.Heard = s.heard[m.ID].height
		m.Reachable = m.ID == r.config.Self || r.Reachable(tx, m.ID)
	}
	if refusal := r.explainRefusal(tx, s); refusal != "" {
		s.Waiting = refusal
	}
	if r.net.LacksPeerID(tx) {
		s.Waiting = "its own peer ID: set Self in the p2p.Conn of its sessions, or call Replica.SetPeerID"
	}
	return s
}

func (r *replica) Height(tx *stm.Tx) uint64 { return r.driver.height(tx) }

func (r *replica) Members(tx *stm.Tx) *consensus.Set { return r.driver.members(tx) }

func (r *replica) Take(tx *stm.Tx, to consensus.ID) [][]byte { return r.driver.take(tx, to) }

func (r *replica) Deliver(tx *stm.Tx, from consensus.ID, messages ...[]byte) error {
	return r.driver.deliver(tx, from, messages)
}
