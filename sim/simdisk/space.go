package simdisk

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/store"
)

// Resize changes the capacity of a disk that was made with Config.CapacityBytes, also while a store is
// open on it. It returns an error if the disk holds more than that.
func (d *Disk) Resize(ctx context.Context, capacityBytes int) error {
	return d.update(ctx, func(s *state) error {
		if d.cfg.CapacityBytes <= 0 {
			return errors.New("simdisk: a disk without Config.CapacityBytes cannot be resized")
		}
		if least := max(s.bytes, 1); capacityBytes < least {
			return fmt.Errorf("simdisk: the capacity is %d bytes, minimum is %d", capacityBytes, least)
		}
		s.resized = capacityBytes
		return nil
	})
}

func (s *state) capacity(cfg *Config) int { return cmp.Or(s.resized, cfg.CapacityBytes) }

// Disk implements store.Store.
func (h *handle) Disk() *store.Disk { return &store.Disk{Space: h.DiskSpace} }

// DiskSpace returns what is left of the disk's capacity, and that capacity. Without one it returns
// errors.ErrUnsupported.
func (h *handle) DiskSpace() (free, total uint64, err error) {
	if h.disk.cfg.CapacityBytes <= 0 {
		return 0, 0, errors.ErrUnsupported
	}
	s := h.disk.committed.Load()
	capacity := s.capacity(&h.disk.cfg)
	return uint64(max(capacity-s.bytes, 0)), uint64(capacity), h.usable(s)
}
