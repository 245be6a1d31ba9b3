package assure

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/stm"
)

// application is the campaign's consensus.App. A payload is a header followed by transactions.
type application struct {
	system *factSystem
	node   int
	state  appState
}

type appState struct {
	Height  uint64
	Digest  uint32 // of all payloads
	Next    uint64 // above the number of every transaction so far
	Members membership
}

// membership is a set of members. A higher version replaces a lower one.
type membership struct {
	Version uint64
	Nodes   campaign.Set
}

type header struct {
	Nonce   uint32 // makes the payloads of twins and of restarts differ
	Invalid bool   // only twins propose and accept this
	Parent  uint32 // the digest that the payload was built on
	Wanted  membership
	Ends    bool // the members change
}

func (a *application) parse(payload []byte) (h header, transactions [][]byte) {
	n, err := binary.Decode(payload, binary.BigEndian, &h)
	if err != nil || (len(payload)-n)%a.system.PayloadBytes != 0 {
		return header{Invalid: true}, nil
	}
	return h, slices.Collect(slices.Chunk(payload[n:], a.system.PayloadBytes))
}

// after returns the state that follows some payloads.
func (a *application) after(payloads ...[]byte) appState {
	s := a.state
	for _, payload := range payloads {
		h, transactions := a.parse(payload)
		s.Height, s.Digest = s.Height+1, crc32.Update(s.Digest, crc32.IEEETable, payload)
		if h.Wanted.Version > s.Members.Version {
			s.Members = h.Wanted
		}
		for _, t := range transactions {
			s.Next = uint64(campaign.Number(t)) + 1
		}
	}
	return s
}

// payload returns one that fits on s, with those of the ascending transactions that are new.
func (s appState) payload(h header, transactions [][]byte) ([]byte, error) {
	h.Parent, h.Ends = s.Digest, h.Wanted.Version > s.Members.Version && h.Wanted.Nodes != s.Members.Nodes
	payload, err := binary.Append(nil, binary.BigEndian, h)
	for _, t := range transactions {
		if number := uint64(campaign.Number(t)); number >= s.Next {
			payload, s.Next = append(payload, t...), number+1
		}
	}
	return payload, err
}

func (a *application) Prepare(ctx context.Context, _ uint64, bytes int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, bytes)
}

func (a *application) PrepareOn(ctx context.Context, pending [][]byte, _ int) ([]byte, error) {
	s, nonce := a.system, env.Rand(ctx).Uint32()
	return a.after(pending...).payload(header{Nonce: nonce, Invalid: s.Byzantine(a.node) && nonce%4 == 0, Wanted: s.wanted}, s.pending.Load(ctx))
}

var errPayload = errors.New("the payload is marked as invalid, or was built on another state")

func (a *application) Validate(ctx context.Context, height uint64, payload []byte) error {
	if !a.system.merges {
		a.expect(height)
	}
	return a.ValidateOn(ctx, nil, payload)
}

func (a *application) ValidateOn(_ context.Context, pending [][]byte, payload []byte) error {
	h, _ := a.parse(payload)
	if !a.system.Byzantine(a.node) && (h.Invalid || !a.system.merges && h.Parent != a.after(pending...).Digest) {
		return errPayload
	}
	return nil
}

// Prefer requires that the selected branch is valid on top of the applied state.
func (a *application) Prefer(ctx context.Context, pending [][]byte) error {
	branch := *a
	for _, payload := range pending {
		if err := branch.ValidateOn(ctx, nil, payload); err != nil {
			a.system.Fail(fmt.Errorf("%w: node %d prefers it at height %d: %w", ErrInvalid, a.node, branch.state.Height+1, err))
		}
		branch.state = branch.after(payload)
	}
	return nil
}

func (a *application) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	var merged header
	var all [][]byte
	for _, batch := range batches {
		h, transactions := a.parse(batch)
		merged.Nonce, merged.Invalid = crc32.Update(merged.Nonce, crc32.IEEETable, batch), merged.Invalid || h.Invalid
		all = append(all, transactions...)
		if h.Wanted.Version > merged.Wanted.Version {
			merged.Wanted = h.Wanted
		}
	}
	slices.SortFunc(all, slices.Compare)
	return a.state.payload(merged, all)
}

func (a *application) EndsEpoch(payload []byte) bool {
	h, _ := a.parse(payload)
	return h.Ends && a.system.endsEpochs
}

func (a *application) expect(height uint64) {
	if height != a.state.Height+1 {
		a.system.Fail(fmt.Errorf("%w: node %d was given height %d after %d", ErrContract, a.node, height, a.state.Height))
	}
}

// Apply requires that a payload was built on exactly the state that it is applied to. Transactions
// then take effect once each, in the order of their submission, which is a linearization.
func (a *application) Apply(ctx context.Context, d consensus.Decided) (out consensus.Outcome, _ error) {
	s, before := a.system, a.state
	a.expect(d.Height)
	for _, m := range d.Faulty {
		s.accused(m.ID)
	}
	_, transactions := a.parse(d.Payload)
	s.Decided(a.node, d.Height, d.Payload, transactions...)
	if err := a.ValidateOn(ctx, nil, d.Payload); err != nil {
		s.Fail(fmt.Errorf("%w: node %d at height %d: %w", ErrInvalid, a.node, d.Height, err))
	}
	if a.state = a.after(d.Payload); a.state.Members != before.Members {
		out.Members = s.members(a.state.Members.Nodes)
	}
	out.State = a.state.digest()
	if s.Byzantine(a.node) {
		return out, nil
	}
	s.Fail(s.prove(d, out))
	return out, stm.Do(ctx, func(tx *stm.Tx) error {
		if before.Members.Version > s.inForce.Get(tx) {
			s.inForce.Set(tx, before.Members.Version)
		}
		for p := s.pending.Get(tx); len(p) > 0 && uint64(campaign.Number(p[0])) < a.state.Next; p = p[1:] {
			s.pending.Set(tx, p[1:])
		}
		return nil
	})
}

func (s appState) digest() []byte { return binary.BigEndian.AppendUint32(nil, s.Digest) }

func (a *application) Snapshot(context.Context) (consensus.Snapshot, error) {
	data := make([]byte, binary.Size(a.state)+a.system.StateBytes)
	_, err := binary.Encode(data, binary.BigEndian, a.state)
	return consensus.Snapshot{Height: a.state.Height, State: a.state.digest(), Data: data}, err
}

func (a *application) Restore(_ context.Context, s consensus.Snapshot) error {
	a.system.Reached(a.node, s.Height)
	_, err := binary.Decode(s.Data, binary.BigEndian, &a.state)
	return err
}
