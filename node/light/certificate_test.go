package light_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func FuzzCertificate(f *testing.F) {
	b := chain.Block{Header: chain.NewHeader(chain.Fields{Slot: 1, BlockNo: 1, BodyHash: chain.HashOf(nil)}, nil)}
	raw := light.Certificate{Block: b, Proof: []byte("proof"), Next: []ledger.Validator{{Weight: 7}}}.Bytes()
	f.Add(raw)
	f.Add(raw[:len(raw)-1])
	f.Fuzz(func(t *testing.T, raw []byte) {
		if c, err := light.DecodeCertificate(raw); err != nil {
			require.ErrorIs(t, err, light.ErrForged)
		} else {
			require.Equal(t, raw, c.Bytes())
		}
	})
}

func TestCertificateMayHaveExactlyItsLimit(t *testing.T) {
	c := newHistory(t).change
	c.Proof = make([]byte, 1<<20)
	overhead := len(c.Bytes()) - len(c.Proof)
	for excess, want := range []error{0: nil, 1: light.ErrForged} {
		c.Proof = make([]byte, light.CertificateBytesMax-overhead+excess)
		_, err := light.DecodeCertificate(c.Bytes())
		require.ErrorIs(t, err, want)
	}
}
