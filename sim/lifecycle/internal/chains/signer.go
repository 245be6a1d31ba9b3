package chains

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
)

// signer holds a validator's key outside its node.
type signer struct {
	key     sign.PrivateKey
	latency time.Duration
	fault   signerFault
}

type signerFault string

const (
	signerRefuses signerFault = "refuses connections"
	signerHangs   signerFault = "does not answer"
)

// Sign implements sign.Signer.
func (s *signer) Sign(ctx context.Context, d sign.Domain, content []byte) (sign.Signature, error) {
	err := env.Sleep(ctx, s.latency)
	for err == nil && s.fault == signerHangs {
		err = env.Sleep(ctx, 100*time.Millisecond)
	}
	if err == nil && s.fault == signerRefuses {
		err = errors.New("connection refused")
	}
	if err != nil {
		return sign.Signature{}, err
	}
	return d.Sign(s.key, content), nil
}

// loseSigner takes a validator's signer away for a while. Its node must resume by itself.
func (w *network) loseSigner(ctx context.Context, r *rand.Rand) error {
	m := w.claim(r, func(m *member) bool { return m.signer != nil })
	if m == nil {
		return nil
	}
	defer m.unclaim()
	slots := w.faultSlots(r)
	m.signer.fault = pick(r, signerRefuses, signerHangs)
	defer func() { m.signer.fault = "" }()
	w.Logf(ctx, "the signer of %s %s for %d slots", m.name, m.signer.fault, slots)
	return w.sleep(ctx, slots)
}
