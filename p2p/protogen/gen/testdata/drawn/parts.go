// Package drawn has message types that a seeded test has drawn, and the parts that they are made of.
package drawn

import (
	"time"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/p2p/table"
)

// Protocol returns a table with First and every drawn message.
func Protocol() *table.Protocol {
	p := &table.Protocol{
		Name: "drawn", Version: 1, Initial: "Open",
		States: []table.State{{Name: "Open", Agency: table.Initiator, BytesMax: 1 << 20, Timeout: time.Minute}, {Name: "Final"}},
	}
	for _, m := range append(messages(), table.MessageSpec{Name: "First", New: table.New[First]}) {
		m.Tag, m.From, m.To = m.New().Tag(), []table.StateID{"Open"}, "Final"
		p.Messages = append(p.Messages, m)
	}
	return p
}

// First is a message that others embed.
type First struct {
	_     struct{} `cbor:",toarray"`
	Lines []string
}

func (*First) Tag() byte                           { return 255 }
func (m *First) AppendTo(b []byte) ([]byte, error) { return table.AppendBody(b, m) }
func (m *First) ParseFrom(b []byte) error          { return table.ParseBody(b, m) }

// Coin is an item that reflection cannot encode whole.
type Coin struct {
	Denom string
	units uint64
}

func (c Coin) AppendCBOR(b []byte) ([]byte, error) {
	return cbor.AppendUint(cbor.AppendText(cbor.AppendArray(b, 2), c.Denom), c.units), nil
}

func (c *Coin) ReadCBOR(r *cbor.Reader) {
	r.Array(2)
	cbor.SetText(r, &c.Denom)
	cbor.SetUint(r, &c.units)
}

// Rate is an item that reflection encodes whole, in other bytes.
type Rate struct{ Percent uint64 }

func (r *Rate) AppendCBOR(b []byte) ([]byte, error) { return cbor.AppendUint(b, r.Percent), nil }
func (r *Rate) ReadCBOR(from *cbor.Reader)          { cbor.SetUint(from, &r.Percent) }

// fee is an item whose name is not exported.
type fee struct{ Paid uint64 }

func (f fee) AppendCBOR(b []byte) ([]byte, error) { return cbor.AppendUint(b, f.Paid), nil }
func (f *fee) ReadCBOR(r *cbor.Reader)            { cbor.SetUint(r, &f.Paid) }
