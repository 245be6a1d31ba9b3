package app

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// ProgramKinds begins the kinds of domain in which a program signs with spec.Node.Key.
const ProgramKinds = "app/"

// programRequestsMax is how many of a program's requests are at the signer at once. Clients can cause any
// number of them, and votes must not queue behind those.
const programRequestsMax = 4

// storeSigner is a sign.Signer that can tell copies of a store apart, such as a unixsigner.Socket.
type storeSigner interface {
	ForStore(validator sign.PublicKey, st store.Store) sign.Signer
}

// splitKey returns a validator's key twice: for the engine, and for spec.Node.Key.
//
// The second is always external, and signs only ProgramKinds of the genesis, as the command signer does. So
// a program that works with a key file also works with a signer.
func splitKey(key sign.PrivateKey, genesis chain.Hash, st store.Store) (voting, program sign.PrivateKey) {
	if key.IsZero() {
		return key, key
	}
	if unbound, ok := key.Signer().(storeSigner); ok { // once for both, since two bindings would refuse each other
		key = sign.ExternalKey(key.Public(), unbound.ForStore(key.Public(), st))
	}
	signer := programSigner{key, genesis, gate.NewSemaphore(programRequestsMax)}
	if guard := signing.GuardOf(signing.Guarded(key)); guard != nil { // its own, so that its failures pause no vote
		signer.key = guard.ProbeKey() // no task tells this guard that the signer has recovered
	}
	return key, sign.ExternalKey(key.Public(), signer)
}

type programSigner struct {
	key      sign.PrivateKey
	genesis  chain.Hash
	requests *gate.Semaphore
}

// Sign implements sign.Signer.
func (s programSigner) Sign(ctx context.Context, d sign.Domain, content []byte) (signature sign.Signature, _ error) {
	if !strings.HasPrefix(d.Kind, ProgramKinds) || d.Genesis != s.genesis {
		return nil, fmt.Errorf("the domain has the kind %q and the genesis %v, want a kind that begins with %q and the genesis %v",
			d.Kind, d.Genesis, ProgramKinds, s.genesis)
	}
	err := s.requests.With(ctx, 1, func(ctx context.Context) (err error) {
		signature, err = d.SignContext(ctx, s.key, content)
		return err
	})
	return signature, err
}
