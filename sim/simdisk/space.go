package simdisk

import "errors"

// DiskSpace returns what is left of Config.CapacityBytes, and that capacity. Without one it returns
// errors.ErrUnsupported.
func (h *handle) DiskSpace() (free, total uint64, err error) {
	capacity := h.disk.cfg.CapacityBytes
	if capacity <= 0 {
		return 0, 0, errors.ErrUnsupported
	}
	s := h.disk.committed.Load()
	return uint64(max(capacity-s.bytes, 0)), uint64(capacity), h.usable(s)
}
