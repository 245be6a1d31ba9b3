package bubbletest_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/harness/bubbletest"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// list is a state machine that appends each command, and returns its position. Key 0 holds the length.
type list struct{ *service.Map[int, int] }

func (l list) length(tx *stm.Tx) int {
	n, _ := l.Get(tx, 0)
	return n
}

func (l list) Apply(ctx context.Context, _ uint64, command int) (int, error) {
	return stm.Query(ctx, func(tx *stm.Tx) int {
		position := l.length(tx) + 1
		l.Set(tx, position, command)
		l.Set(tx, 0, position)
		return position
	})
}

func (l list) commands(tx *stm.Tx) []int {
	all := make([]int, l.length(tx))
	for i := range all {
		all[i], _ = l.Get(tx, i+1)
	}
	return all
}

type member struct {
	list
	propose func(context.Context, int) (int, error)
	boot    *bubbletest.Boot
}

// appends is a service with one client, which sends distinct commands to all members in turn.
type appends struct {
	protocol catalog.Entry

	mu           sync.Mutex
	members      []*member
	sent         int
	acknowledged []int       // by machine, the position of its latest answer
	latest       int         // the highest of those
	seen         map[int]int // commands by position, as members have applied or acknowledged them
}

func newAppends(protocol catalog.Entry, machines int) *appends {
	return &appends{protocol: protocol, members: make([]*member, machines), acknowledged: make([]int, machines), seen: map[int]int{}}
}

func (a *appends) Start(ctx context.Context, s *registry.Scope, b *bubbletest.Boot) error {
	network, err := b.Network(s, libp2p.Config{Protocols: service.ProtocolIDs()})
	if err != nil {
		return err
	}
	config := service.Config{Protocol: a.protocol.Protocol, Logger: slog.New(slog.DiscardHandler)}
	config.Node, err = service.NewNode(ctx, s, service.NodeConfig{Network: network, Store: b.Store, Key: bubbletest.Key(b.Machine), GenerationDir: b.Dir})
	if err != nil {
		return err
	}
	for machine := range a.members {
		config.Peers = append(config.Peers, bubbletest.Address(machine))
	}
	state := list{service.NewMap[int, int]()}
	replica, err := service.Open(ctx, s, config, state)
	if err != nil {
		return err
	}
	propose := func(ctx context.Context, command int) (int, error) { return replica.Propose(ctx, command) }
	a.mu.Lock()
	defer a.mu.Unlock()
	a.members[b.Machine] = &member{state, propose, b}
	return nil
}

func (a *appends) Request(ctx context.Context, machine int) error {
	a.mu.Lock()
	a.sent++
	m, command := a.members[machine], a.sent
	a.mu.Unlock()
	if m == nil {
		return nil
	}
	position, err := m.propose(ctx, command)
	if err != nil || !m.boot.Powered() {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if position <= a.latest {
		return fmt.Errorf("%w: member %d has acknowledged position %d after %d", errLost, machine, position, a.latest)
	}
	err = a.record(machine, position, command)
	a.latest = position
	a.acknowledged[machine] = position
	return err
}

// record demands that a position always has the same command.
func (a *appends) record(machine, position, command int) error {
	seen, ok := a.seen[position]
	if !ok || seen == command {
		a.seen[position] = command
		return nil
	}
	cause := errDisagreement
	if position <= a.latest {
		cause = errLost
	}
	return fmt.Errorf("%w: member %d has command %d at position %d, in place of %d", cause, machine, command, position, seen)
}

func (a *appends) Check(context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for machine, m := range a.members {
		if m == nil {
			continue
		}
		commands := stm.Peek(context.Background(), m.commands)
		if !m.boot.Powered() {
			continue
		}
		for i, command := range commands {
			if err := a.record(machine, i+1, command); err != nil {
				return err
			}
		}
	}
	return nil
}

// Goal is that each member acknowledges a new command, and has applied that one and all before it.
func (a *appends) Goal() func(context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.latest
	return func(context.Context) error {
		a.mu.Lock()
		defer a.mu.Unlock()
		for machine, m := range a.members {
			if a.acknowledged[machine] <= before {
				return fmt.Errorf("member %d has acknowledged nothing after position %d", machine, before)
			}
			if applied := stm.Peek(context.Background(), m.length); applied <= before {
				return fmt.Errorf("member %d has applied %d commands, want more than %d", machine, applied, before)
			}
		}
		return nil
	}
}
