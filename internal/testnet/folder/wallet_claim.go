package folder

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/home"
)

// entryClaim is the lock of a running command on an open entry of a history. It ends with its process, so
// an open entry without one belongs to a command that has failed or was killed.
type entryClaim struct {
	file string
	lock io.Closer
}

// claimFile ends like a history, so that a reset deletes what a killed command has left.
func (h *history) claimFile(id chain.Hash) string {
	return fmt.Sprintf("%s.%x%s", h.file, id[:8], home.HistorySuffix)
}

// claim locks an entry. The caller holds the key's lock.
func (h *history) claim(id chain.Hash) (io.Closer, error) {
	file := h.claimFile(id)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return nil, err
	}
	lock, err := TryLock(file)
	return entryClaim{file, lock}, err
}

// isClaimed reports whether a running command has an entry. The caller holds the key's lock.
func (h *history) isClaimed(id chain.Hash) bool {
	lock, err := TryLock(h.claimFile(id))
	if err == nil {
		_ = lock.Close() // it was only a probe
	}
	return errors.Is(err, ErrInUse)
}

// Close deletes the file first. Once the lock has ended, the file may be another command's.
func (c entryClaim) Close() error {
	return errors.Join(os.Remove(c.file), c.lock.Close())
}
