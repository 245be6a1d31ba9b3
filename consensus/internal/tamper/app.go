package tamper

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

// app accepts every payload, and fails if replicas decide differently. Runs end before a snapshot.
type app struct {
	consensus.App
	decided map[uint64][]byte // shared by the correct replicas
	payload []byte
}

func (a app) Prepare(context.Context, uint64, int) ([]byte, error)     { return a.payload, nil }
func (a app) PrepareOn(context.Context, [][]byte, int) ([]byte, error) { return a.payload, nil }
func (app) Validate(context.Context, uint64, []byte) error             { return nil }
func (app) ValidateOn(context.Context, [][]byte, []byte) error         { return nil }

func (app) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	return bytes.Join(batches, nil), nil
}

func (a app) Apply(_ context.Context, d consensus.Decided) (consensus.Outcome, error) {
	if first, known := a.decided[d.Height]; known && !bytes.Equal(first, d.Payload) {
		return consensus.Outcome{}, fmt.Errorf("tamper: height %d has both %q and %q", d.Height, first, d.Payload)
	}
	a.decided[d.Height] = d.Payload
	return consensus.Outcome{}, nil
}

// machine is the state machine of a log protocol. It has no state.
type machine struct{ host.Snapshotter }

func (machine) Apply(context.Context, uint64, []byte) ([]byte, error)    { return nil, nil }
func (machine) RestoreSnapshot(context.Context, uint64, io.Reader) error { return nil }
