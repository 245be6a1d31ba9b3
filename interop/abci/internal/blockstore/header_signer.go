package blockstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

// signedHeader names the highest header that a key has signed.
type signedHeader struct {
	ChainID string     `json:"chain_id"`
	Height  int64      `json:"height"`
	Hash    chain.Hash `json:"hash"`
}

// HeaderSigner keeps a validator from signing two headers for one height. Its record is also in a file
// outside the store, because a network that goes back to copies decides the lost heights anew. For those
// the validator precommits nil, which counts towards the next block but convinces no light client.
// One task uses it at a time.
type HeaderSigner struct {
	store  store.Store
	key    []byte // in the store
	file   string // may be empty
	report func(error)

	last             signedHeader
	refused, unfiled bool // whether that has been reported
}

// OpenSigner reads the record of a key from the store, and from beside the generation file if there is one.
func OpenSigner(st store.Store, key sign.PublicKey, chainID, generationFile string, report func(error)) (*HeaderSigner, error) {
	h := &HeaderSigner{
		store: st, key: []byte(signedKeys + key.String()), report: report,
		last: signedHeader{ChainID: chainID},
	}
	if err := h.raise(h.store.Get(h.key)); err != nil {
		return nil, fmt.Errorf("abci: the last signed header in the store: %w", err)
	}
	if generationFile == "" {
		return h, nil
	}
	h.file = process.SignedFile(generationFile)
	if err := h.raise(os.ReadFile(h.file)); err != nil {
		return nil, fmt.Errorf("abci: the last signed header in %s: %w; if that file is damaged, delete it, "+
			"since the store that the node last ran with has the record too; with any other store, add VoteFrom (--vote-from)", h.file, err)
	}
	return h, nil
}

// raise takes the result of reading a record, and keeps that unless it is missing, lower or of another chain.
func (h *HeaderSigner) raise(raw []byte, err error) error {
	if errors.Is(err, store.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var read signedHeader
	if err := json.Unmarshal(raw, &read); err != nil {
		return err
	}
	if read.ChainID == "" {
		return errors.New("chain_id is missing")
	}
	if read.ChainID == h.last.ChainID && read.Height >= h.last.Height {
		h.last = read
	}
	return nil
}

// Claim reports whether a header may be signed. If so, that is on record durably.
func (h *HeaderSigner) Claim(ctx context.Context, id blocks.BlockID) (bool, error) {
	next := signedHeader{ChainID: h.last.ChainID, Height: id.Height, Hash: id.Hash}
	if next == h.last {
		return true, nil
	}
	if next.Height > h.last.Height {
		err := h.record(env.WithoutCancel(ctx), next)
		return err == nil, err
	}
	if interrupted := next.Height == h.last.Height-1; !interrupted && !h.refused {
		h.refused = true
		h.report(fmt.Errorf("abci: this validator is at block %d and has already signed block %d; it precommits nil until then", next.Height, h.last.Height))
	}
	return false, nil
}

// record waits for the store's disk only if the file cannot serve.
func (h *HeaderSigner) record(ctx context.Context, next signedHeader) error {
	raw, err := json.Marshal(next)
	if err != nil {
		return err
	}
	durability := store.Durable
	if h.file != "" {
		err := durable.Update(h.file, raw)
		if err == nil {
			durability = store.Queued
		} else if !h.unfiled {
			h.report(fmt.Errorf("abci: only the store records signed headers, so a restore could sign them twice: %w", err))
		}
		h.unfiled = err != nil
	}
	w := Store{h.store}.Writer()
	w.Put(ctx, h.key, raw)
	if err := w.Flush(ctx, durability); err != nil {
		return err
	}
	h.last = next
	return nil
}
