package assure

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/campaign"
	"github.com/synodkit/synod/stm"
)

// application is the campaign's consensus.App. A payload is a header followed by transactions.
type application struct {
	system *system
	node   int
	state  struct {
		Height  uint64
		Digest  uint32
		Version uint64 // of the membership
	}
}

// membership is a set of validators. A higher version replaces a lower one.
type membership struct {
	Version uint64
	Nodes   campaign.Set
}

type header struct {
	Proposer uint8 // makes the blocks of twins differ
	Wanted   membership
}

func (a *application) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	head, err := binary.Append(nil, binary.BigEndian, header{uint8(a.node), a.system.wanted})
	return append(head, slices.Concat(a.system.pending.Load(ctx)...)...), err
}

func (a *application) Validate(_ context.Context, height uint64, _ []byte) error {
	a.expect(height)
	return nil
}

func (a *application) expect(height uint64) {
	if height != a.state.Height+1 {
		a.system.Fail(fmt.Errorf("node %d was given height %d after %d", a.node, height, a.state.Height))
	}
}

func (a *application) Apply(ctx context.Context, d consensus.Decided) (out consensus.Outcome, _ error) {
	s := a.system
	a.expect(d.Height)
	for _, m := range d.Faulty {
		if m.ID != "v0" || !s.Byzantine(0) {
			s.Fail(fmt.Errorf("%w: %s", errAccused, m.ID))
		}
	}
	var h header
	n, err := binary.Decode(d.Payload, binary.BigEndian, &h)
	if err != nil {
		return out, err
	}
	transactions := slices.Collect(slices.Chunk(d.Payload[n:], s.PayloadBytes))
	s.Decided(a.node, d.Height, d.Payload, transactions...)
	if err := stm.Do(ctx, func(tx *stm.Tx) error { a.announce(tx, transactions); return nil }); err != nil {
		return out, err
	}
	if h.Wanted.Version > a.state.Version {
		a.state.Version, out.Members = h.Wanted.Version, validators(h.Wanted.Nodes)
	}
	a.state.Height, a.state.Digest = d.Height, crc32.Update(a.state.Digest, crc32.IEEETable, d.Payload)
	out.State = binary.BigEndian.AppendUint32(nil, a.state.Digest)
	return out, nil
}

// announce tells the operator which validators have decided, and takes the decided transactions,
// which are the oldest, from the pool.
func (a *application) announce(tx *stm.Tx, decided [][]byte) {
	s := a.system
	if version := int(a.state.Version); version > s.inForce.Get(tx) {
		s.inForce.Set(tx, version)
	}
	for _, t := range decided {
		if pending := s.pending.Get(tx); len(pending) > 0 && campaign.Number(pending[0]) == campaign.Number(t) {
			s.pending.Set(tx, pending[1:])
		}
	}
}

func (a *application) Snapshot(context.Context) (consensus.Snapshot, error) {
	data := make([]byte, binary.Size(a.state)+a.system.StateBytes)
	_, err := binary.Encode(data, binary.BigEndian, a.state)
	return consensus.Snapshot{Height: a.state.Height, Data: data}, err
}

func (a *application) Restore(_ context.Context, s consensus.Snapshot) error {
	a.system.Reached(a.node, s.Height)
	_, err := binary.Decode(s.Data, binary.BigEndian, &a.state)
	return err
}
