package state

import (
	"io"

	"github.com/synodkit/synod/chain"
)

// VerifyExport checks that r holds all chunks of [Tree.Export] for a root, and nothing else. It keeps
// one chunk in memory. The error wraps ErrChunk.
func VerifyExport(r io.Reader, root chain.Hash) error {
	return scanExport(r, root, func(*entry) {})
}

// GetExported is like [VerifyExport], and returns a key's value, or nil if the key is absent.
func GetExported(r io.Reader, root chain.Hash, key []byte) (value []byte, _ error) {
	err := scanExport(r, root, func(e *entry) {
		if e.key == string(key) {
			value = []byte(e.value)
		}
	})
	if err != nil {
		return nil, err
	}
	return value, nil
}

func scanExport(r io.Reader, root chain.Hash, visit func(*entry)) error {
	im := &Importer{root: root}
	im.expect(root, 0)
	err := im.eachChunk(r, func(chunk []byte) error {
		siblings, entries, err := im.verify(chunk)
		if err != nil {
			return err
		}
		im.advance(siblings)
		for _, e := range entries {
			visit(e)
		}
		return nil
	})
	if err == nil && !im.Complete() {
		return im.reject("it is missing")
	}
	return err
}
