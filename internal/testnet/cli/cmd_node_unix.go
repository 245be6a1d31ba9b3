//go:build unix

package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

// readStdin runs f on standard input. That must be a pipe of this process's own: reading it is made non-blocking, so that it can end
// with the scope.
func readStdin(s *registry.Scope, f func(io.Reader)) error {
	fd := int(os.Stdin.Fd())
	if err := syscall.SetNonblock(fd, true); err != nil {
		return fmt.Errorf("--until-stdin-closes: %w", err)
	}
	in, err := registry.Acquire(s, "stdin", func(context.Context) (*os.File, error) {
		return os.NewFile(uintptr(fd), "stdin"), nil
	}, func(_ context.Context, in *os.File) error {
		_ = in.Close() // closed already, if it was the scope that ended the read
		return nil
	})
	if err != nil {
		return err
	}
	s.Go("stdin", func(ctx context.Context) error {
		defer env.AfterFunc(ctx, func() { _ = in.Value().Close() })() // ends the read
		f(in.Value())
		return nil
	})
	return nil
}
