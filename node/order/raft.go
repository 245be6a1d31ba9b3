package order

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// log is a node's part in Raft: the log's commands are blocks.
type log struct {
	*door
	replica *raft.Replica
	wire    *canon.Codec
	chain   node.Chain // set before the replica runs
	gap     *gap
	relay   *relay
}

// messageBytes is about what one message holds: a large block, or many small ones.
const messageBytes = 512 << 10

// Raft agrees among members of whom less than half may crash.
func Raft(c Config) (node.Order, error) {
	self, err := c.number()
	if err != nil {
		return nil, err
	}
	if n := len(c.Genesis.Keys); n > raft.ServersMax {
		return nil, fmt.Errorf("order: %d members of at most %d", n, raft.ServersMax)
	}
	if c.Recent <= 0 {
		c.Recent = 1000
	}
	d := newDoor(c, rule.Peer(self))
	l := &log{door: d, wire: raft.Wire(), gap: newGap(d)}
	l.relay = newRelay(l)
	var all []rule.Peer
	for i := range c.Genesis.Keys {
		all = append(all, rule.Peer(i))
	}
	l.replica, err = raft.New(raft.Config{
		Options: raft.Options{Servers: raft.SetOf(all...), Election: c.patience(), EntryBytes: blockBytesMax, MessageBytes: messageBytes, Trailing: c.Recent},
		Self:    l.self, Cluster: d.domain.Genesis[:], Store: c.Store, Machine: l, SnapshotEvery: c.Recent,
	})
	return l, err
}

func (l *log) Name() string { return "raft" }

func (l *log) Run(ctx context.Context, c node.Chain) error {
	l.chain = c
	if err := l.open(ctx, c); err != nil {
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("replica", l.replica.Run)
		s.Go("propose", l.propose)
		return nil
	}, registry.WithName("raft"))
}

// propose makes a block a slot while this member leads.
func (l *log) propose(ctx context.Context) error {
	for {
		slot, err := stm.Query(ctx, func(tx *stm.Tx) chain.Slot {
			leader, known := l.replica.Leader(tx)
			tx.Check(known && leader == l.self && l.worth(tx, l.chain))
			return l.due(tx, l.chain)
		})
		if err != nil {
			return err
		}
		b, err := l.chain.Make(ctx, slot)
		if err != nil {
			return err
		}
		_, err = l.replica.Propose(ctx, b.Bytes())
		switch {
		case errors.Is(err, raft.ErrDeclined) || errors.Is(err, raft.ErrUncertain): // it leads no more, or not yet
			err = env.Sleep(ctx, l.Genesis.SlotLength)
		case errors.Is(err, raft.ErrStopped):
			return nil // the replica's own error says why
		}
		if err != nil {
			return err
		}
	}
}

// Apply puts a block at the end of the chain, unless it was made for another end: its leader did not know of the last one then.
func (l *log) Apply(ctx context.Context, _ raft.Index, command []byte) (any, error) {
	b, err := chain.DecodeBlock(command)
	if err != nil {
		return nil, err
	}
	err = l.chain.Append(ctx, b)
	if errors.Is(err, node.ErrNotNext) || errors.Is(err, chainsel.ErrInvalid) {
		return nil, nil // everywhere
	}
	return nil, err
}

// Snapshot names the block whose state the node's own store has.
func (l *log) Snapshot(ctx context.Context) ([]byte, error) {
	tip, err := stm.Query(ctx, l.chain.Tip)
	return binary.BigEndian.AppendUint64(nil, uint64(tip.BlockNo)), err
}

// Restore waits until the store has that block. Who was away for long gets what is missing from the others' chains, since their logs have forgotten it.
func (l *log) Restore(ctx context.Context, snapshot []byte) error {
	if len(snapshot) != 8 {
		return fmt.Errorf("order: a snapshot of %d bytes", len(snapshot))
	}
	return l.gap.close(ctx, chain.BlockNo(binary.BigEndian.Uint64(snapshot)))
}

func (l *log) Sessions() []node.Session {
	return []node.Session{
		{Protocol: owed.Protocol(), Start: l.pull, Serve: l.give},
		{Protocol: blocks.Protocol(), Start: l.gap.fill, Serve: l.gap.serve},
		{Protocol: relayProtocol().Protocol(), Start: l.relay.pull, Serve: l.relay.serve, Since: relaySince},
	}
}
