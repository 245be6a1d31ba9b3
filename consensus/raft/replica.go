package raft

import (
	"bytes"
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/queue"
	"github.com/synodkit/synod/trace"
)

// StateMachine is what is replicated. It is called by one task. It owns the bytes that it is
// given, and may reuse those that it returns.
type StateMachine interface {
	// Apply carries out a command. All replicas call it with the same commands in the same order, so its effect must depend on them alone.
	// The result goes to whoever proposed the command here. An error stops the replica.
	Apply(ctx context.Context, at Index, command []byte) (result any, err error)

	// Snapshot is the state after what was applied, at most SnapshotBytesMax: see Replica.SnapshotErr.
	Snapshot(ctx context.Context) ([]byte, error)

	// Restore replaces the state.
	Restore(ctx context.Context, snapshot []byte) error
}

// SnapshotBytesMax bounds a snapshot: it is written at once.
const SnapshotBytesMax = 12 << 20

// Config is what a Replica is made with.
type Config struct {
	Options
	Self          rule.Peer
	Cluster       []byte      // whose log this is: a store of another cluster refuses to start
	Store         store.Store // under keys that begin with "rule/raft". Nil is for tests: nothing survives, so the server must never restart
	Machine       StateMachine
	SnapshotEvery int // entries; default 10,000
	Trace         trace.Tracer[rule.Fired]
}

// Replica is a server with its state machine. All methods may be called from any task; Run belongs to one, and is called once.
type Replica struct {
	config    Config
	requests  *queue.Queue[request]
	events    *queue.Queue[rule.Message]
	rules     *stm.Var[*rule.Module[*Server]] // nil: not running
	owed      [ServersMax]*stm.Var[[]any]     // to other servers
	standing  *stm.Var[Standing]
	applied   *stm.Var[Index]
	ran       *stm.Var[bool]  // Run has been called
	stopped   *stm.Var[error] // an ErrStopped, once Run has ended
	stalled   *stm.Var[bool]  // see watchDisk
	committed *stm.Var[Index] // the last entry queued for the state machine
	oversize  *stm.Var[error] // see SnapshotErr
}

const (
	requestsMax = 1024
	eventsMax   = 1024
	owedMax     = 1024 // messages to a server that nobody fetches; then they are lost
	batchMax    = 256
)

// New makes a replica. ErrConfig says what is missing or cannot work.
func New(c Config) (*Replica, error) {
	c.Options, c.Cluster = c.orDefault(), bytes.Clone(c.Cluster)
	if err := c.validate(); err != nil {
		return nil, err
	}
	if c.SnapshotEvery <= 0 {
		c.SnapshotEvery = 10_000
	}
	r := &Replica{
		config:    c,
		requests:  queue.FIFO(requestsMax, queue.Wait[request]()).Label("raft requests"),
		events:    queue.FIFO(eventsMax, queue.Wait[rule.Message]()).Label("raft events"),
		rules:     stm.NewVar[*rule.Module[*Server]](nil),
		standing:  stm.NewVar(Standing{}).Label("raft standing"),
		applied:   stm.NewVar(Index(0)).Label("raft applied"),
		ran:       stm.NewVar(false),
		stopped:   stm.NewVar[error](nil).Label("raft stopped"),
		stalled:   stm.NewVar(false).Label("raft disk stalled"),
		committed: stm.NewVar(Index(0)),
		oversize:  stm.NewVar[error](nil),
	}
	for i := range r.owed {
		r.owed[i] = stm.NewVar[[]any](nil)
	}
	return r, nil
}

// Run takes part until ctx ends, the store or the state machine fails, or the server turns out to
// have lost data (ErrDataLost). A second call fails with ErrConfig.
func (r *Replica) Run(ctx context.Context) (err error) {
	err = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error {
		if r.ran.Get(tx) {
			return fmt.Errorf("%w: Run was called before: make a new Replica", ErrConfig)
		}
		r.ran.Set(tx, true)
		return nil
	})
	if err != nil {
		return err
	}
	h := &host{Replica: r, pending: map[uint64]*cell.Promise[any]{}, last: env.Rand(ctx).Uint64()}
	defer func() { h.stop(ctx, err) }()
	o := r.config.Options
	if o.Random == nil {
		o.Random = env.Rand(ctx).Float64
	}
	wiring := rule.Wiring{
		Self: r.config.Self, Cluster: r.config.Cluster, Out: r.out, Trace: r.config.Trace,
		WriteBytes: writeBytes, DrainBytes: turnBytes,
	}
	disk := watchedStore{r.config.Store, stm.NewVar(writes{}).Label("raft writes")}
	if disk.Store != nil {
		wiring.Store = disk
	}
	if h.module, err = rule.Open(ctx, Table(o), wiring); err != nil {
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("rules", h.module.Run)
		if disk.Store != nil {
			s.Go("watch disk", func(ctx context.Context) error { return r.watchDisk(ctx, disk, h.module.State) })
			s.Go("probe disk", func(ctx context.Context) error { return r.probeDisk(ctx, disk) })
		}
		if err := set(ctx, r.rules, h.module); err != nil {
			return err
		}
		return h.serve(ctx)
	})
}

// out takes what the rules say, on their task.
func (r *Replica) out(ctx context.Context, ms []rule.Message) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		stalled := r.stalled.Get(tx)
		for _, m := range ms {
			if m.To == rule.Host {
				if err := r.event(tx, m); err != nil {
					return err
				}
				continue
			}
			if stalled && assertsLeadership(m.Body) {
				continue
			}
			owed := r.owed[m.To].Get(tx)
			if len(owed) >= owedMax {
				owed = nil // as if the network had lost them
			}
			r.owed[m.To].Set(tx, append(owed[:len(owed):len(owed)], m.Body))
		}
		return nil
	})
}

// event queues a message for the host. A new leader is shown at once, however slow the state machine is.
func (r *Replica) event(tx *stm.Tx, m rule.Message) error {
	switch e := m.Body.(type) {
	case fatal:
		return e.error
	case Committed:
		r.committed.Set(tx, e.First+Index(len(e.Entries))-1)
	case Standing:
		r.standing.Set(tx, e)
	}
	_, err := r.events.Put(tx, m)
	return err
}

// Owed takes what there is to send to another server, in this order: see [Wire]. Nothing is lost by the replica if it is lost by the network.
func (r *Replica) Owed(tx *stm.Tx, to rule.Peer) []any {
	if to >= ServersMax {
		return nil
	}
	ms := r.owed[to].Get(tx)
	if len(ms) > 0 {
		r.owed[to].Set(tx, nil)
	}
	return ms
}

// Receive takes what another server has sent. It retries while there is no room; before and after Run it is lost.
func (r *Replica) Receive(tx *stm.Tx, from rule.Peer, ms ...any) error {
	if from >= ServersMax || from == r.config.Self {
		return fmt.Errorf("%w: a message from %v", ErrConfig, from)
	}
	for _, m := range ms {
		switch m.(type) {
		case termed, petition, preVoted:
		default:
			return fmt.Errorf("%w: %T from %v is no message of Wire", ErrConfig, m, from)
		}
	}
	if m := r.rules.Get(tx); m != nil && !m.Offer(tx, from, ms...) {
		return stm.ErrRetry
	}
	return nil
}

// Leader is who leads, as far as this server knows. It knows of nobody while its disk is stalled, and after Run has ended.
func (r *Replica) Leader(tx *stm.Tx) (rule.Peer, bool) {
	if s := r.standing.Get(tx).Leader; s != 0 && !r.stalled.Get(tx) {
		return s.List()[0], true
	}
	return 0, false
}

// Applied is the last entry that the state machine has.
func (r *Replica) Applied(tx *stm.Tx) Index { return r.applied.Get(tx) }

// SnapshotErr returns an ErrConfig if the state machine's last snapshot was over SnapshotBytesMax,
// and otherwise nil. The replica keeps running, but its log grows until a snapshot fits again.
func (r *Replica) SnapshotErr(tx *stm.Tx) error { return r.oversize.Get(tx) }
