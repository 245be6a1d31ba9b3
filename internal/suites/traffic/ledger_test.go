//go:build wide

package traffic

import (
	"encoding/binary"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/mempool"
)

const accounts = 64

type (
	// nonces is the state: how many transactions each account has made.
	nonces [accounts]uint32
	// payment is an account, its nonce and padding. A signature would dominate the tests' time.
	payment []byte
	book    struct{}
)

func newPayment(account int, nonce uint32, size int) payment {
	p := make(payment, size)
	p[0] = byte(account)
	binary.BigEndian.PutUint32(p[1:], nonce)
	return p
}

func (s nonces) total() (n int) {
	for _, nonce := range s {
		n += int(nonce)
	}
	return n
}

func (book) Parse(raw []byte) (payment, error) {
	if len(raw) < 5 || raw[0] >= accounts {
		return nil, errors.New("no payment")
	}
	return raw, nil
}

func (book) Traits(p payment) mempool.Traits { return mempool.Traits{Parts: []string{string(p[:1])}} }

func (book) Check(s nonces, p payment) (nonces, error) {
	if binary.BigEndian.Uint32(p[1:]) != s[p[0]] {
		return s, errors.New("wrong nonce")
	}
	s[p[0]]++
	return s, nil
}

func (book) Body(_ nonces, _ chain.Slot, payments []payment) (body []byte) {
	for _, p := range payments {
		body = cbor.AppendBytes(body, p)
	}
	return body
}

func (book) Transactions(b chain.Block) (raws [][]byte, _ error) {
	r := cbor.NewReader("body", b.Body)
	for r.Err() == nil && len(r.Rest()) > 0 {
		raws = append(raws, r.Bytes(chain.BodyBytesMax))
	}
	return raws, r.Err()
}

func (l book) Apply(s nonces, b chain.Block) (nonces, error) {
	raws, err := l.Transactions(b)
	for i := 0; err == nil && i < len(raws); i++ {
		s, err = l.Check(s, raws[i])
	}
	return s, err
}
