package order

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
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
	marker  []byte     // see checkedMarker
	checked raft.Index // the last entry applied if a marker covers it, else 0; belongs to Apply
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
	l := &log{door: d, wire: raft.Wire(), gap: newGap(d), marker: checkedMarker()}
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
