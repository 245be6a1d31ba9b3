package mutation

import (
	"hash/maphash"
	"reflect"
	"unsafe"
)

// region is a piece of memory, or a map, with the hash that it had when it was read.
type region struct {
	source  unsafe.Pointer // the Var
	start   unsafe.Pointer
	size    int  // in bytes; 0 for a map
	hashed  int  // the number of bytes in the hash, or the most entries that a hashed map may have
	mapType any  // a reflect.Type; nil unless start is a map
	spare   bool // it lies behind the end of a slice, where append writes
	hash    uint64
}

func (r *region) contains(p unsafe.Pointer) bool {
	return !r.spare && uintptr(p)-uintptr(r.start) < uintptr(r.size)
}

// sum returns the current hash. That of a large map is its length.
func (r *region) sum(seed maphash.Seed) uint64 {
	if r.mapType == nil {
		return hashMemory(seed, r.start, r.hashed)
	}
	t := r.mapType.(reflect.Type)
	m := reflect.NewAt(t, unsafe.Pointer(&r.start)).Elem()
	sum := uint64(m.Len())
	if m.Len() == 0 || m.Len() > r.hashed {
		return sum
	}
	key := reflect.New(t.Key())
	value := reflect.New(t.Elem())
	for it := m.MapRange(); it.Next(); {
		key.Elem().SetIterKey(it)
		value.Elem().SetIterValue(it)
		sum += maphash.Comparable(seed, [2]uint64{
			hashMemory(seed, key.UnsafePointer(), int(t.Key().Size())),
			hashMemory(seed, value.UnsafePointer(), int(t.Elem().Size())),
		})
	}
	return sum
}

// hashMemory reads in the runtime, where the race detector does not look. Spare capacity needs
// that, since the owner of the array may be filling it.
func hashMemory(seed maphash.Seed, p unsafe.Pointer, size int) uint64 {
	return maphash.Bytes(seed, unsafe.Slice((*byte)(p), size))
}
