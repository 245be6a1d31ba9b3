package codec

import (
	"encoding/binary"
	"hash/crc32"
)

// Optionals lists the fields of a type that can be nil, with four bytes for each. In the plain form a
// pointer to 0 looks like 0, so a reader that does not know a field needs this to tell whether it is set.
type Optionals string

// Optionals returns as much of the type's list as fits a size.
func (s *Schema) Optionals(bytesMax int) Optionals {
	type place struct {
		*shape
		parent string
	}
	var list []byte
	seen := map[place]bool{}
	for queue := []place{{shape: s.root}}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		if at.shape == nil || seen[at] {
			continue
		}
		seen[at], queue = true, append(queue, place{at.key, at.parent}, place{at.elem, at.parent})
		for _, f := range at.fields {
			if at.kind == tupleKind {
				queue = append(queue, place{f.shape, at.parent})
				continue
			}
			queue = append(queue, place{f.shape, string(f.key)})
			if (f.nillable() || f.indirect) && len(list)+4 <= bytesMax {
				list = binary.BigEndian.AppendUint32(list, fieldID([]byte(at.parent), f.key))
			}
		}
	}
	return Optionals(list)
}

// fieldID identifies a field by its key and that of the field around it. Type names may differ between programs.
func fieldID(parent, key []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(parent[:min(len(parent), 64)]), crc32.IEEETable, key[:min(len(key), 64)])
}

func (o Optionals) has(parent, key []byte) bool {
	for id := fieldID(parent, key); len(o) >= 4; o = o[4:] {
		if binary.BigEndian.Uint32([]byte(o[:4])) == id {
			return true
		}
	}
	return false
}
