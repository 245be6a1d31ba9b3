package statesync

import (
	"encoding/hex"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "statesync", Unexported: true})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func samples() []table.Message {
	b := blocks(1)[0]
	return []table.Message{
		&MsgGetSnapshot{Depth: 300}, &MsgDone{}, &MsgNoSnapshot{}, &MsgSnapshot{After: b}, &MsgHeader{Header: b.Header},
		&MsgState{Bytes: 5}, &MsgChunk{Part: []byte("state")}, &MsgEnd{},
	}
}

func TestGolden(t *testing.T) {
	b := blocks(1)[0]
	text := func(tag string, body []byte) string {
		return hex.EncodeToString([]byte{0, 0, 0, byte(2 + len(body))}) + tag + "81" + hex.EncodeToString(body)
	}
	p2ptest.Golden(t, samples(),
		"0000000500"+"8119012c", "0000000101", "0000000102", text("03", b.Bytes()), text("04", b.Header.Bytes()),
		"0000000305"+"8105", "0000000806"+"8145"+hex.EncodeToString([]byte("state")), "0000000107",
	)
}

func TestHostile(t *testing.T) { p2ptest.HostileSuite(t, Protocol(), samples()...) }

func FuzzMessages(f *testing.F) { p2ptest.FuzzMessages(f, Protocol(), samples()...) }

// The largest messages fit the limits of their states.
func TestLargestFit(t *testing.T) {
	p2ptest.Fits(t, Protocol(), &MsgGetSnapshot{Depth: DepthMax}, stateIdle)
	p2ptest.Fits(t, Protocol(), &MsgChunk{Part: make([]byte, ChunkBytesMax)}, StateState)
	body := make([]byte, chain.BodyBytesMax)
	room := chain.HeaderBytesMax - len(chain.NewHeader(fields(body), nil).Bytes()) - 2
	h := chain.NewHeader(fields(body), make([]byte, room))
	p2ptest.Fits(t, Protocol(), &MsgHeader{Header: h}, stateHeaders)
	p2ptest.Fits(t, Protocol(), &MsgSnapshot{After: chain.Block{Header: h, Body: body}}, stateBusy)
}

func fields(body []byte) chain.Fields {
	return chain.Fields{Slot: 1 << 60, BlockNo: 1 << 59, BodyHash: chain.HashOf(body), BodySize: uint32(len(body))}
}
