package adversary

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
)

// A payload is a nonce, the digest of the state that it was built on, and a mark if it is invalid.
const (
	digestAt     = 4
	invalidAt    = 8
	payloadBytes = 9
)

var errPayload = errors.New("the payload is marked as invalid, or was built on another state")

// application always has something to propose. Its state is a digest of all payloads.
type application struct {
	network *network
	node    *node
	digest  uint32
}

func newPayload(nonce, digest uint32) []byte {
	return append(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, nonce), digest), 0)
}

func (a *application) after(payloads ...[]byte) uint32 {
	digest := a.digest
	for _, p := range payloads {
		digest = crc32.Update(digest, crc32.IEEETable, p)
	}
	return digest
}

func (a *application) check(pending [][]byte, payload []byte) error {
	if len(payload) != payloadBytes || payload[invalidAt] != 0 ||
		!a.network.traits.Merges && binary.BigEndian.Uint32(payload[digestAt:]) != a.after(pending...) {
		return errPayload
	}
	return nil
}

func (a *application) Prepare(ctx context.Context, _ uint64, bytes int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, bytes)
}

func (a *application) PrepareOn(ctx context.Context, pending [][]byte, _ int) ([]byte, error) {
	return newPayload(env.Rand(ctx).Uint32(), a.after(pending...)), env.Sleep(ctx, a.network.buildTime)
}

func (a *application) Validate(ctx context.Context, _ uint64, payload []byte) error {
	return a.ValidateOn(ctx, nil, payload)
}

func (a *application) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	if d := a.network.validateTime; d > 0 {
		if err := env.Sleep(ctx, d); err != nil {
			return err
		}
	}
	return a.check(pending, payload)
}

func (a *application) Prefer(_ context.Context, pending [][]byte) error {
	for i, payload := range pending {
		if err := a.check(pending[:i], payload); err != nil && a.node.honest() {
			a.network.fail(fmt.Errorf("%w: %v prefers it: %w", ErrInvalid, a.node, err))
		}
	}
	return nil
}

func (a *application) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	merged := newPayload(a.after(batches...), a.digest)
	if slices.ContainsFunc(batches, func(b []byte) bool { return a.check(nil, b) != nil }) {
		merged[invalidAt] = 1
	}
	return merged, nil
}

func (*application) EndsEpoch([]byte) bool { return false }

func (a *application) Apply(_ context.Context, d consensus.Decided) (out consensus.Outcome, _ error) {
	w := a.network
	if a.node.honest() {
		w.record(a.node, d)
		if err := a.check(nil, d.Payload); err != nil {
			w.fail(fmt.Errorf("%w: %v at height %d: %w", ErrInvalid, a.node, d.Height, err))
		}
	}
	if d.Height == w.changeAt {
		out.Members = w.nextMembers
	}
	a.digest, a.node.height = a.after(d.Payload), d.Height
	out.State = a.state()
	return out, nil
}

func (a *application) state() []byte { return binary.BigEndian.AppendUint32(nil, a.digest) }

func (a *application) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{Height: a.node.height, State: a.state(), Data: a.state()}, nil
}

func (a *application) Restore(_ context.Context, s consensus.Snapshot) error {
	a.node.height, a.digest = s.Height, binary.BigEndian.Uint32(s.Data)
	return nil
}
