package sign

import (
	"context"
	"errors"
	"fmt"
)

var (
	// ErrSigner says that a [Signer] gave no valid signature. A later attempt may succeed.
	ErrSigner = errors.New("sign: the signer failed")
	// ErrExternal says that something needs the secret of a key that a [Signer] holds.
	ErrExternal = errors.New("cannot use an external signer")
)

// Signer signs with an Ed25519 key that lives elsewhere, such as in another process or in hardware.
type Signer interface {
	// Sign returns the signature of d.Message(content). It is called concurrently, may be asked for
	// the same content again, and must return when ctx ends.
	Sign(ctx context.Context, d Domain, content []byte) (Signature, error)
}

type external struct {
	public PublicKey
	signer Signer
}

// ExternalKey returns a key that a signer holds, for the Key field of a node or a consensus engine. It
// signs only through [Domain.SignContext]: Domain.Sign and Seed panic, as does a nil signer.
func ExternalKey(public PublicKey, s Signer) PrivateKey {
	if s == nil {
		panic("sign: ExternalKey needs a Signer, got nil")
	}
	return PrivateKey{external: new(&external{public, s})}
}

// Signer returns what was given to [ExternalKey], or nil for any other key.
func (k PrivateKey) Signer() Signer {
	if k.external == nil {
		return nil
	}
	return (*k.external).signer
}

// Message returns the bytes that Ed25519 signs for content in this domain.
func (d Domain) Message(content []byte) []byte { return d.message(content) }

// SignContext is like Sign, and also takes an external key. It verifies a signer's answer, since peers
// would ban a node for a wrong signature. An error wraps [ErrSigner].
func (d Domain) SignContext(ctx context.Context, key PrivateKey, content []byte) (Signature, error) {
	if key.IsZero() { // code that signs on request also runs on nodes without a key
		return nil, fmt.Errorf("%w: there is no key", ErrSigner)
	}
	if key.external == nil {
		return d.Sign(key, content), nil
	}
	signature, err := key.Signer().Sign(ctx, d, content)
	if err == nil {
		err = d.Verify(key.Public(), content, signature)
	}
	switch {
	case err == nil:
		return signature, nil
	case errors.Is(err, ErrSigner):
		return nil, err
	}
	return nil, fmt.Errorf("%w: %v", ErrSigner, err) // a signer's own cancellation must not look like the caller's
}
