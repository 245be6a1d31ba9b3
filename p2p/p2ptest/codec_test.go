package p2ptest

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/table"
)

// quirky has the methods of generated code, which are wrong for three numbers.
type quirky struct {
	_ struct{} `cbor:",toarray"`
	N uint8
}

const (
	refusedNumber = iota + 1
	misreadNumber
	miswrittenNumber
	misreadAs // and written back as misreadNumber, so that only the values differ
)

func (*quirky) Tag() byte                           { return 0 }
func (m *quirky) AppendTo(b []byte) ([]byte, error) { return table.AppendBody(b, m) }
func (m *quirky) ParseFrom(b []byte) error          { return table.ParseBody(b, m) }

func (m *quirky) AppendCBOR(b []byte) ([]byte, error) {
	switch m.N {
	case miswrittenNumber:
		return append(b, 0x81, 0), nil
	case misreadAs:
		return append(b, 0x81, misreadNumber), nil
	}
	return append(b, 0x81, m.N), nil
}

func (m *quirky) ParseCBOR(b []byte) error {
	err := chain.Unmarshal(b, m)
	switch m.N {
	case refusedNumber:
		return errors.New("refused")
	case misreadNumber:
		m.N = misreadAs
	}
	return err
}

func TestSameCodecFindsEachDifferenceFromReflection(t *testing.T) {
	require.NoError(t, SameCodec(&quirky{}, []byte{0x81, 9}))
	require.NoError(t, SameCodec(&quirky{}, []byte{0xff}), "both refuse it")
	require.NoError(t, SameCodec(&over{}, []byte{0xa0}), "it has no generated code")
	for _, n := range []byte{refusedNumber, misreadNumber, miswrittenNumber} {
		require.ErrorIs(t, SameCodec(&quirky{}, []byte{0x81, n}), errCodecs, "number %d", n)
	}
}

func TestSpoiltBodiesAreShorterLongerOrDifferInOneByte(t *testing.T) {
	body := []byte{0x81, 5}
	all := Spoilt(body)
	require.Equal(t, []byte{0x81, 5}, body)
	for _, want := range [][]byte{{}, {0x81}, {0x81, 5, 0}, {0x82, 5}, {0x9f, 5}, {0x81, 4}, {0x81, 0x18}, {0x81, 0xff}} {
		require.Contains(t, all, want)
	}
}

func TestWhatNoDecoderAcceptsIsCanonicalButDoesNotParse(t *testing.T) {
	require.NoError(t, Canonical(&askFor{}, []byte{0xff}))
	p := counting()
	p.Messages = p.Messages[:2]
	require.Error(t, Parse(p, &over{}))
}

// FuzzMessages decodes corrupt variants of the samples at once, and adds the samples as seeds.
func FuzzMessagesReachTheDecoderOfTheirTag(f *testing.F) {
	p, made := counting(), 0
	p.Messages[0].New = func() table.Message {
		made++
		return new(askFor)
	}
	sample := &askFor{N: 2}
	want := 2 * len(Spoilt(FrameOf(sample)[5:]))
	FuzzMessages(f, p, sample, &over{})
	require.GreaterOrEqual(f, made, want)
}
