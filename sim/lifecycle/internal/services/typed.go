package services

import (
	"context"
	"io"
	"math/rand/v2"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Machine is lifecycle.ServiceMachine.
type Machine[C, R any] interface {
	service.Machine[C, R]
	WriteState(tx *stm.Tx, w io.Writer) error
}

// envelope is the command that the service orders.
type envelope[C any] struct {
	ID      int
	Command C
	Padding []byte
}

// replica is a service.Replica of any types.
type replica interface {
	Status(*stm.Tx) service.Status
	ConsensusStatus(*stm.Tx) host.Status
	Err(*stm.Tx) error
	Barrier(context.Context) error
	Snapshot(context.Context) error
	Backup(context.Context, io.Writer) (service.Backup, error)
	Fence(context.Context) error
}

// Release is a program without its types.
type Release struct {
	version uint64
	open    func(context.Context, *registry.Scope, service.Config, store.Store, *process) (replica, error)
}

// NewRelease returns the release whose members run the machines of open.
func NewRelease[C, R any](version uint64, open func(context.Context, store.Store) (Machine[C, R], error)) Release {
	return Release{version, func(ctx context.Context, s *registry.Scope, c service.Config, st store.Store, p *process) (replica, error) {
		m, err := open(ctx, st)
		if err != nil {
			return nil, err
		}
		p.writeState = m.WriteState
		o := observed[C, R]{m, p.apply, p.restored}
		if d, ok := m.(service.Durable); ok {
			p.durable = true
			return service.Open(ctx, s, c, observedDurable[C, R]{o, d})
		}
		return service.Open(ctx, s, c, o)
	}}
}

// observed shows the oracles what a machine does. It holds functions, so that the service's search
// for containers finds only the user's.
type observed[C, R any] struct {
	machine  Machine[C, R]
	apply    func(ctx context.Context, index uint64, id int, command any, apply func() (any, error)) error
	restored func()
}

type observedDurable[C, R any] struct {
	observed[C, R]
	service.Durable
}

func (o observed[C, R]) Apply(ctx context.Context, index uint64, e envelope[C]) (result R, _ error) {
	err := o.apply(ctx, index, e.ID, e.Command, func() (_ any, err error) {
		result, err = o.machine.Apply(ctx, index, e.Command)
		return result, err
	})
	return result, err
}

func (o observed[C, R]) OpenSnapshot(ctx context.Context) (service.View, error) {
	return o.machine.OpenSnapshot(ctx)
}

func (o observed[C, R]) RestoreSnapshot(ctx context.Context, r io.Reader) error {
	o.restored()
	return o.machine.RestoreSnapshot(ctx, r)
}

func (o observed[C, R]) Reclaims(e envelope[C]) bool {
	r, ok := o.machine.(service.Reclaimer[C])
	return ok && len(e.Padding) == 0 && r.Reclaims(e.Command)
}

// connection is a service.Client without its types. An empty key stands for Propose.
type connection struct {
	caller
	propose func(ctx context.Context, key string, c *command) (result any, _ error)
}

type caller interface {
	service.Caller
	ChangeMembers(context.Context, service.MemberChange) error
	TransferLeadership(context.Context, service.ID) error
}

// Clients makes commands and connections.
type Clients struct {
	command func(r *rand.Rand, version uint64) any
	dial    func(context.Context, *registry.Scope, service.ClientConfig) (connection, error)
}

// NewClients returns clients that send the commands of draw.
func NewClients[C, R any](draw func(r *rand.Rand, version uint64) C) Clients {
	return Clients{
		command: func(r *rand.Rand, version uint64) any { return draw(r, version) },
		dial: func(ctx context.Context, s *registry.Scope, config service.ClientConfig) (connection, error) {
			client, err := service.Dial[envelope[C], R](ctx, s, config)
			return connection{client, func(ctx context.Context, key string, c *command) (any, error) {
				e := envelope[C]{c.id, c.value.(C), make([]byte, c.padding)}
				if key == "" {
					return client.Propose(ctx, e)
				}
				return client.ProposeOnce(ctx, key, e)
			}}, err
		},
	}
}
