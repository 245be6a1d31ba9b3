package light_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/node/light"
)

// described is a protocol of which a verifier sees only the traits.
type described struct {
	host.Protocol
	traits host.Traits
}

func (p described) Describe() (string, host.Traits) { return "described", p.traits }

func key(i byte) sign.PrivateKey { return sign.KeyFromSeed([32]byte{i}) }

func only(i byte) []ledger.Validator { return []ledger.Validator{{Key: key(i).Public(), Weight: 1}} }

// history is the source of a log with one member. Key 0 signs blocks 1 to 3, and hands over to key 1 for 4 and 5.
type history struct {
	t       *testing.T
	genesis chain.Genesis
	blocks  map[chain.BlockNo]light.Certificate // by the height that is asked for; 0 is the newest
	change  light.Certificate                   // the answer to each request for a transition below block 3
}

const (
	handover chain.BlockNo = 3
	newest   chain.BlockNo = 5
)

func newHistory(t *testing.T) *history {
	first := key(0).Public()
	g := chain.Genesis{Network: "test", Start: time.Unix(1e8, 0).UTC(), SlotLength: time.Second, Keys: [][]byte{first[:]}}
	h := &history{t: t, genesis: g, blocks: map[chain.BlockNo]light.Certificate{}}
	prev := g.Hash()
	for height := chain.BlockNo(1); height <= newest; height++ {
		fields := chain.Fields{Slot: chain.Slot(10 * height), BlockNo: height, Prev: prev}
		switch {
		case height < handover:
			h.blocks[height] = h.certify(0, fields, nil)
		case height == handover:
			h.blocks[height] = h.certify(0, fields, only(1))
		default:
			h.blocks[height] = h.certify(1, fields, nil)
		}
		prev = h.blocks[height].Block.Header.Hash()
	}
	h.blocks[0] = h.blocks[newest]
	h.change = h.blocks[handover]
	return h
}

// certify returns a signed block, whose header announces next unless that is nil.
func (h *history) certify(signer byte, fields chain.Fields, next []ledger.Validator) light.Certificate {
	body := fmt.Append(nil, "body ", fields.BlockNo)
	fields.BodyHash = chain.HashOf(body)
	fields.BodySize = uint32(len(body))
	var announced []byte
	if next != nil {
		digest := ledger.Epoch{Validators: next}.SetHash()
		announced = digest[:]
	}
	header := chain.NewHeader(fields, announced)
	public, hash := key(signer).Public(), header.Hash()
	proof := slices.Concat(public[:], signing.Attestations(h.genesis.Hash()).Sign(key(signer), hash[:]))
	return light.Certificate{Block: chain.Block{Header: header, Body: body}, Proof: proof, Next: next}
}

func (h *history) fields(height chain.BlockNo) chain.Fields {
	return h.blocks[height].Block.Header.Fields()
}

func (h *history) Certificate(_ context.Context, height chain.BlockNo) (light.Certificate, error) {
	c, found := h.blocks[height]
	if !found {
		return c, light.ErrNotFound
	}
	return c, nil
}

func (h *history) Transition(_ context.Context, after chain.BlockNo) (light.Certificate, error) {
	if after >= handover {
		return light.Certificate{}, light.ErrNotFound
	}
	return h.change, nil
}

func (h *history) verifier() light.Verifier {
	v, err := light.NewVerifier(described{traits: host.Traits{Log: true}}, h.genesis)
	require.NoError(h.t, err)
	return v
}

// secondSet returns the trust of a client that starts after the handover.
func (h *history) secondSet() *light.Trust {
	return &light.Trust{Changes: 1, After: handover, Validators: only(1), Slot: h.fields(handover).Slot}
}

// client completes a configuration.
func (h *history) client(cfg light.Config) *light.Client {
	cfg.Genesis = h.genesis
	cfg.Verifier = h.verifier()
	cfg.TrustPeriod = cmp.Or(cfg.TrustPeriod, light.Forever)
	if cfg.Source == nil {
		cfg.Source = h
	}
	c, err := light.New(cfg)
	require.NoError(h.t, err)
	return c
}
