package wire_test

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
)

// pin checks both directions against bytes that release b2de3a6 produced. Never regenerate them.
func pin[T any](t *testing.T, value T, encode func(T) []byte, decode func([]byte) (T, error), released string) {
	t.Helper()
	raw := encode(value)
	require.Equal(t, released, hex.EncodeToString(raw))
	decoded, err := decode(raw)
	require.NoError(t, err)
	require.Equal(t, value, decoded)
}

func TestReleasedMessages(t *testing.T) {
	require.Equal(t, "/synod/service/1", wire.Protocol().ID())
	for number, op := range []wire.Op{
		wire.Hello, wire.Ping, wire.Propose, wire.Barrier, wire.Query, wire.Status, wire.Change, wire.Transfer, wire.Offer, wire.Genesis, wire.Seed,
	} {
		require.EqualValues(t, number, op)
	}
	message := func(m, empty table.Message, released string) {
		t.Helper()
		pin(t, m, func(m table.Message) []byte {
			raw, err := m.AppendTo([]byte{m.Tag()})
			require.NoError(t, err)
			return raw
		}, func(raw []byte) (table.Message, error) { return empty, empty.ParseFrom(raw[1:]) }, released)
	}
	message(&wire.Request{Op: wire.Propose, Forwarded: true, Within: time.Minute, Known: 1 << 40, Name: "name", Body: []byte("body")}, new(wire.Request),
		"0002f51b0000000df84758001b0000010000000000446e616d6544626f6479")
	message(&wire.Request{Op: wire.Query, Body: []byte("body"), Voters: 7, Nonce: []byte("nonce")}, new(wire.Request),
		"0004f400004044626f647907456e6f6e6365")
	message(&wire.Response{Error: "error", Causes: 9, Clock: 2, Index: 1 << 40, Body: []byte("body"), Known: 4, Addresses: []string{"a", "b"}}, new(wire.Response),
		"01456572726f7209021b000001000000000044626f6479048241614162")
}

func TestReleasedBodies(t *testing.T) {
	for number, verdict := range []session.Verdict{session.Applied, session.Expired, session.Superseded, session.KeyReused} {
		require.EqualValues(t, number, verdict)
	}
	parts := [][]byte{[]byte("one"), []byte("two")}
	pin(t, session.Batch{Session: chain.Hash{1}, Sequence: 2, Keyed: true, Since: 1 << 40, Commands: parts}, session.Batch.Encode, session.DecodeBatch,
		"015820010000000000000000000000000000000000000000000000000000000000000002f51b000001000000000082436f6e654374776f")
	pin(t, session.Outcome{Verdict: session.Superseded, Results: parts}, session.Outcome.Encode, session.DecodeOutcome,
		"0282436f6e654374776f")
	pin(t, &session.Record{Session: chain.Hash{1}, Sequence: 2, Used: 3, Outcome: []byte("outcome")}, (*session.Record).Encode, session.DecodeRecord,
		"582001000000000000000000000000000000000000000000000000000000000000000203476f7574636f6d65")
}

func TestReleasedCommands(t *testing.T) {
	type command struct {
		N      int
		Ratio  float64
		At     time.Time
		Counts map[string]uint
		Bytes  []byte `json:"b"`
		Nil    *string
		Empty  bool `cbor:",omitempty"`
	}
	commands, err := codec.New[command]()
	require.NoError(t, err)
	encode := func(c command) []byte {
		raw, err := commands.Encode(c)
		require.NoError(t, err)
		return raw
	}
	pin(t, command{N: -2, Ratio: 0.5, At: time.Unix(1e9, 5).UTC(), Counts: map[string]uint{"aa": 1, "b": 2}, Bytes: []byte{3}}, encode, commands.Decode,
		"a6614e2161624103624174781e323030312d30392d30395430313a34363a34302e3030303030303030355a634e696cf665526174696ff9380066436f756e7473a261620262616101")
}
