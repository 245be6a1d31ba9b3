package node

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/fence"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/store"
)

// storeSigner is a sign.Signer that can tell copies of a store apart, such as a unixsigner.Socket.
type storeSigner interface {
	ForStore(validator sign.PublicKey, st store.Store) sign.Signer
}

// bindSigner tells such a signer the node's store. That also covers the engine, which shares the key's guard.
func bindSigner(key sign.PrivateKey, st store.Store) {
	guard := signing.GuardOf(key)
	if guard == nil {
		return
	}
	guard.Wrap(func(s sign.Signer) sign.Signer {
		if unbound, ok := s.(storeSigner); ok {
			return unbound.ForStore(key.Public(), st)
		}
		return s
	})
}

// refusedStore returns the error that stops the node if err is the signer's refusal of its store, or else nil.
// The node could never sign again, but would disturb the other copy, whose peer ID it has.
func refusedStore(err error) error {
	if !errors.Is(err, fence.ErrRefused) {
		return nil
	}
	return fmt.Errorf("%w: %v; keep the other copy, or stop it for good and restore this one", process.ErrStale, err)
}
