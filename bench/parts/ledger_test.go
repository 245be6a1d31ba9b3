//go:build unix

package parts

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

const (
	paymentBytes = 128
	senders      = 5000
	depth        = 100 // the chain's K
)

type (
	// ledger only counts each sender's payments, so that the modules take most of the time.
	ledger  struct{}
	nonces  = persist.Trie[uint64, uint64]
	payment struct{ sender, nonce uint64 }
)

func (ledger) Parse(raw []byte) (payment, error) {
	return payment{binary.BigEndian.Uint64(raw), binary.BigEndian.Uint64(raw[8:])}, nil
}

func (ledger) Check(s nonces, p payment) (nonces, error) {
	if next, _ := s.Get(p.sender); next != p.nonce {
		return s, errors.New("wrong nonce")
	}
	return s.Set(p.sender, p.nonce+1), nil
}

func (ledger) Transactions(b chain.Block) ([][]byte, error) {
	return slices.Collect(slices.Chunk(b.Body, paymentBytes)), nil
}

func (l ledger) Apply(s nonces, b chain.Block) (_ nonces, err error) {
	for raw := range slices.Chunk(b.Body, paymentBytes) {
		if s, err = l.Check(s, must(l.Parse(raw))); err != nil {
			return s, err
		}
	}
	return s, nil
}

// rawPayment returns payment i of a sequence that is valid in its order.
func rawPayment(i int) []byte {
	raw := make([]byte, paymentBytes)
	binary.BigEndian.PutUint64(raw, uint64(i%senders))
	binary.BigEndian.PutUint64(raw[8:], uint64(i/senders))
	return raw
}

var genesis = chain.Tip{Point: chain.Point{Hash: chain.HashOf([]byte("parts"))}}

// blockAfter returns the next block of a chain whose blocks all have that many payments.
func blockAfter(tip chain.Tip, payments int) chain.Block {
	var body []byte
	for i := range payments {
		body = append(body, rawPayment(int(tip.BlockNo)*payments+i)...)
	}
	fields := chain.Fields{
		Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
		BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}
	return must(chain.NewBlock(chain.NewHeader(fields, nil), body))
}

// openChain returns an empty chain and its store, which is on disk.
func openChain(ctx context.Context, b *testing.B, s *registry.Scope) (*chainsel.Chain[nonces], store.Store) {
	db := must(pebble.Open(s, b.TempDir(), pebble.Config{}))
	return must(chainsel.Open(ctx, s, chainsel.Config[nonces]{Genesis: genesis, K: depth, Ledger: ledger{}, Store: db})), db
}
