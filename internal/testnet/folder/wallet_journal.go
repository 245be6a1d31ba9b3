package folder

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/store"
)

// journalDir is a payment.Journal with a file for each key. Unlike a store, many commands can have it open.
type journalDir string

// file names a key by its hash, so that any text is a valid name on any file system.
func (j journalDir) file(key string) string {
	return filepath.Join(string(j), chain.HashOf([]byte(key)).String())
}

// Get implements payment.Journal.
func (j journalDir) Get(key string) ([]byte, error) {
	value, err := os.ReadFile(j.file(key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, store.ErrNotFound
	}
	return value, err
}

// Write implements payment.Journal.
func (j journalDir) Write(_ context.Context, changes []payment.Change) error {
	for _, c := range changes {
		var err error
		if c.Value == nil {
			err = os.RemoveAll(j.file(c.Key))
		} else {
			err = durable.Replace(j.file(c.Key), c.Value, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lock waits until no other command works on the payment with a name.
func (j journalDir) lock(ctx context.Context, name string) (io.Closer, error) {
	file := j.file("lock/" + name)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return nil, err
	}
	return awaitLock(ctx, file)
}
