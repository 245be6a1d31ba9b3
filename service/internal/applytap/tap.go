package applytap

import (
	"context"
	"errors"
	"io"

	"github.com/synodkit/synod/consensus/host"
)

// ErrTapped is the result of service.Open once it has filled a Tap instead of starting a replica.
var ErrTapped = errors.New("service: the applier was handed to a test")

// Applier applies a log in which each entry has one command. An entry's session and time depend only on its index.
type Applier interface {
	// Load reads the records of a Durable machine, as a replica does at its start.
	Load(ctx context.Context, restoreInterrupted bool) error
	// Applied returns the number of commands that have been applied.
	Applied() int
	// Records returns the position and the sessions, encoded.
	Records() []byte
	// Apply applies the next command, and returns its encoded result.
	Apply(ctx context.Context, command []byte) ([]byte, error)
	// Commit ends the transaction of the commands since the last one.
	Commit(ctx context.Context) error
	// OpenSnapshot returns a view of the machine and the records.
	OpenSnapshot(ctx context.Context) (host.SnapshotView, error)
	// RestoreSnapshot reads what a view has saved after so many commands.
	RestoreSnapshot(ctx context.Context, applied uint64, r io.Reader) error
}

// Tap receives an Applier.
type Tap struct{ Applier Applier }

type key struct{}

// With returns a context in which service.Open fills t.
func With(ctx context.Context, t *Tap) context.Context { return context.WithValue(ctx, key{}, t) }

// From returns the tap of a context, or nil.
func From(ctx context.Context) *Tap {
	t, _ := ctx.Value(key{}).(*Tap)
	return t
}
