package state

import (
	"io"

	"github.com/synodkit/synod/chain"
)

// VerifyExport checks that r holds all chunks of [Tree.Export] for a root, and nothing else. It keeps
// one chunk in memory. The error wraps ErrChunk.
func VerifyExport(r io.Reader, root chain.Hash) error {
	im := &Importer{root: root}
	im.expect(root, 0)
	err := im.eachChunk(r, func(chunk []byte) error {
		siblings, _, err := im.verify(chunk)
		if err == nil {
			im.advance(siblings)
		}
		return err
	})
	if err == nil && !im.Complete() {
		return im.reject("it is missing")
	}
	return err
}
