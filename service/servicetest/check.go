package servicetest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/internal/applytap"
	"github.com/synodkit/synod/service/internal/child"
	"github.com/synodkit/synod/service/internal/codec"
)

// Config describes a machine of type M with commands of type C.
type Config[M, C any] struct {
	// Open opens the machine in a directory, which is empty or is as an earlier machine has left it. Afterwards
	// the machine is closed if it is an io.Closer, and then s ends.
	Open func(ctx context.Context, s *registry.Scope, dir string) (M, error)

	// Commands are applied in order. Ten to thirty usually suffice. Include every kind, and let some read,
	// overwrite and delete what others have written. service.Now is a second later for each, from the start of 2030.
	Commands []C

	// State returns the whole state as a text, without the replica's records. Equal states must give equal
	// texts, as fmt.Sprint does for maps. It is never called between Apply and Commit.
	State func(ctx context.Context, machine M) (string, error)

	// Canonical and Version are those of service.Config. Also set Canonical for a Byzantine protocol.
	Canonical bool
	Version   uint64
}

// Check fails the test if it finds a fault in the machine. It only logs a command that would not reach a replica's
// Apply as it was sent, so run the test with -v after you change the commands.
func Check[M service.Machine[C, R], C, R any](t *testing.T, c Config[M, C]) {
	t.Helper()
	if err := Find[M, C, R](t, c); err != nil {
		t.Fatal(err)
	}
}

// Find is like [Check], but returns the fault. Use it to show that your commands reveal an injected bug. Give
// each call a subtest of its own, since in the children of a later call it returns nil.
func Find[M service.Machine[C, R], C, R any](t *testing.T, c Config[M, C]) error {
	t.Helper()
	if c.Open == nil || c.State == nil || len(c.Commands) < 2 {
		return fmt.Errorf("%w: it needs Open, State and at least 2 Commands, and has %d", ErrConfig, len(c.Commands))
	}
	commands, err := encode(c.Commands)
	if err != nil {
		return fmt.Errorf("%w: Commands: %w", ErrConfig, err)
	}
	if child.Job() == "" { // a child's log would only repeat the parent's
		for _, text := range alterations(c.Commands) {
			t.Log(text)
		}
	}
	open := func(ctx context.Context, s *registry.Scope, dir string, into *instance) error {
		m, err := c.Open(ctx, s, dir)
		if err != nil {
			return err
		}
		into.machine = m
		into.state = func(ctx context.Context) (string, error) { return c.State(ctx, m) }
		_, err = service.Open[C, R](applytap.With(ctx, &into.Tap), s, service.Config{Canonical: c.Canonical, Version: c.Version}, m)
		if errors.Is(err, applytap.ErrTapped) {
			return nil
		}
		return err
	}
	return find(t, subject{open: open, commands: commands, canonical: c.Canonical})
}

func encode[C any](commands []C) ([][]byte, error) {
	c, err := codec.New[C]()
	if err != nil {
		return nil, err
	}
	schema := c.Schema()
	encoded := make([][]byte, len(commands))
	for i := range commands {
		if encoded[i], err = schema.Append(nil, &commands[i], codec.Sparse); err != nil {
			return nil, err
		}
	}
	return encoded, nil
}

// find works in a subtest, whose unique name leads a child past the test's other checks.
func find(t *testing.T, s subject) (err error) {
	t.Run("servicetest", func(t *testing.T) {
		if file := child.Job(); file != "" {
			t.Fatal(runJob(t.Context(), s, file))
		}
		c := &checker{subject: s, t: t, root: t.TempDir()}
		err = c.run(t.Context())
	})
	return err
}
