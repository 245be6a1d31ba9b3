package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

var (
	// ErrOtherCluster says that a store or a peer belongs to another cluster, or that a store is
	// another member's. Clusters also differ if they began with other members or another backup.
	ErrOtherCluster = errors.New("consensus: another cluster")

	// ErrNotMember says that a peer, or this replica, is not a member of the cluster.
	ErrNotMember = errors.New("consensus: not a member")
)

// logDriver implements [Log].
type logDriver struct {
	public   Log
	config   Config
	protocol logProtocol
	records  *canon.Codec // what the host stores
	core     *logcore.Core
	peers    logPeers
	shots    logSnapshots
	fixed    bool // it is driven by a fixedLog

	app        *stm.Var[*logApp] // nil until the state machine is restored
	changing   *stm.Var[bool]    // a call of ChangeMembers runs
	lastChange *stm.Var[*logcore.Request]
	activity   *stm.Var[logActivity]
}

func newLog(c Config, p logProtocol) *logDriver {
	l := &logDriver{
		config: c, protocol: p, peers: newLogPeers(), shots: newLogSnapshots(),
		records:    logRecords(),
		app:        stm.NewVar[*logApp](nil).Label("log application"),
		changing:   stm.NewVar(false),
		lastChange: stm.NewVar[*logcore.Request](nil),
		activity:   stm.NewVar(logActivity{}),
	}
	l.public = Log{l}
	name := func(tx *stm.Tx, p rule.Peer) string { return l.roster(tx).ID(p).String() }
	l.core = logcore.New(logcore.Config{Election: c.Pace.First, FlightBytes: c.Log.FlightBytes, ErrStopped: ErrStopped, Name: name})
	return l
}

func (r *replica) Log() *logDriver {
	if fixed, ok := r.driver.(*fixedLog); ok {
		return fixed.logDriver
	}
	l, _ := r.driver.(*logDriver)
	return l
}

func (l *logDriver) Leader(tx *stm.Tx) (consensus.ID, bool) {
	if p, known := l.core.Leader(tx); known && l.peers.identity.Get(tx).Active() {
		id := l.roster(tx).ID(p)
		return id, id != ""
	}
	return "", false
}

func (l *logDriver) Applied(tx *stm.Tx) uint64 { return l.core.Applied.Get(tx) }

// Proposal is a command on its way through the log.
type Proposal struct {
	log     *Log
	request *logcore.Request
}

func (l *logDriver) Submit(ctx context.Context, command []byte) (Proposal, error) {
	body, size, err := l.proposalBody(ctx, command)
	if err != nil {
		return Proposal{}, err
	}
	r, err := l.core.Submit(ctx, size, body)
	return Proposal{&l.public, r}, err
}

// proposalBody checks a command, and returns the constructor of its message and the size of its entry.
func (l *logDriver) proposalBody(ctx context.Context, command []byte) (func(id uint64) any, int, error) {
	if limit := l.config.Log.CommandBytes; len(command) > limit {
		return nil, 0, logcore.Declined(replog.ErrTooLarge, "%d bytes, limit is %d (Log.CommandBytes)", len(command), limit)
	}
	if err := l.checkLeads(ctx); err != nil {
		return nil, 0, err
	}
	data := append(append(make([]byte, 0, 1+len(command)), commandEntry), command...)
	if l.fixed {
		data = data[1:]
	}
	return func(id uint64) any { return replog.Propose{ID: id, Data: data} }, len(data), nil
}

// Result returns what the state machine has answered, or stm.ErrRetry until it has.
func (p Proposal) Result(tx *stm.Tx) ([]byte, error) {
	result, err := logOf(p.log).core.Result(tx, p.request)
	b, _ := result.([]byte)
	return b, err
}

func (l *logDriver) Propose(ctx context.Context, command []byte) ([]byte, error) {
	p, err := l.Submit(ctx, command)
	if err != nil {
		return nil, err
	}
	return stm.Atomically(ctx, p.Result)
}

func (l *logDriver) ProposeInTerm(ctx context.Context, term uint64, command []byte) ([]byte, error) {
	body, _, err := l.proposalBody(ctx, command)
	if err != nil {
		return nil, err
	}
	r, err := l.core.SubmitInTerm(ctx, term, body)
	if err != nil {
		return nil, err
	}
	return stm.Atomically(ctx, Proposal{&l.public, r}.Result)
}

func (l *logDriver) Read(ctx context.Context) (index uint64, err error) {
	if err := l.checkLeads(ctx); err != nil {
		return 0, err
	}
	return l.core.Read(ctx)
}

func (l *logDriver) TransferLeadership(ctx context.Context, to consensus.ID) error {
	if err := l.checkLeads(ctx); err != nil {
		return err
	}
	r := l.peers.identity.Load(ctx).Roster
	m, ok := r.Find(to)
	if !ok || !r.Config.Has(m.Number) || to == l.config.Self {
		return logcore.Declined(replog.ErrInvalidTarget, "%v is not another voter", to)
	}
	return l.core.Transfer(ctx, m.Number)
}

// checkLeads declines a request early, and names the leader by its ID. The rules check again.
func (l *logDriver) checkLeads(ctx context.Context) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if l.core.Leads(tx) {
			return nil
		}
		if err := l.core.Stopped.Get(tx); err != nil {
			return err
		}
		if leader, known := l.Leader(tx); known {
			return logcore.Declined(replog.ErrNotLeader, "the leader is %v", leader)
		}
		if id := l.peers.identity.Get(tx); id.Joined() && !id.Active() {
			return fmt.Errorf("%w: %w", ErrNotMember, logcore.Declined(replog.ErrNotLeader, "%v was removed", l.config.Self))
		}
		return logcore.Declined(replog.ErrNotLeader, "no leader is known")
	})
}
