package table

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/internal/dropped"
)

// Empty is embedded by a message without fields: its body is no bytes at all.
type Empty struct{}

// AppendTo appends nothing.
func (Empty) AppendTo(b []byte) ([]byte, error) { return b, nil }

// ParseFrom accepts the empty body alone.
func (Empty) ParseFrom(b []byte) error {
	if len(b) > 0 {
		return fmt.Errorf("%w: %d bytes in a message without fields", chain.ErrEncoding, len(b))
	}
	return nil
}

// AppendBody appends the canonical CBOR of v: what AppendTo of most messages does. It uses the code that protogen has generated for v's type, or
// reflection if there is none; the bytes are the same, unless v holds a cbor.Item that lacks MarshalCBOR.
//
// It returns chain.ErrEncoding with the field's name if v's type has, at any depth, an unexported field without the tag `cbor:"-"`. Types that
// have their own encoding, such as time.Time, are not looked into. It also does so if a field is set and would not arrive: one beside an embedded
// type that brings the encoding, one that another field shadows, or one that only an item's AppendCBOR would send, where reflection is used.
func AppendBody(b []byte, v any) ([]byte, error) {
	if err := dropped.CheckValue(v); err != nil {
		return b, fmt.Errorf("%w: %w", chain.ErrEncoding, err)
	}
	if g, ok := v.(dropped.Generated); ok {
		return g.AppendCBOR(b)
	}
	body, err := chain.Marshal(v)
	if err != nil {
		return b, err
	}
	if b == nil { // the body is ours, so a copy would only cost
		return body, nil
	}
	return append(b, body...), nil
}

// ParseBody sets what v points to from canonical CBOR, and refuses any other: what ParseFrom of most messages does. After an error *v is worth nothing.
func ParseBody(b []byte, v any) error {
	if g, ok := v.(dropped.Generated); ok {
		return g.ParseCBOR(b)
	}
	return chain.Unmarshal(b, v)
}
