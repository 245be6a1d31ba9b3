package tendermint

import (
	"bytes"
	"encoding/hex"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
)

// The files in testdata/released were produced by release 0b917c6. Validators of that release
// still send, sign and store these bytes, so they must never be regenerated.
func TestReleasedWireFormat(t *testing.T) {
	signature := bytes.Repeat([]byte{0xab}, 64)
	message := func(kind Kind, value Value) Message {
		return Message{Kind: kind, Epoch: 2, Height: 3, Round: 4, ValidRound: NoRound, Value: value, Author: 258, Signature: signature}
	}
	block := Block{
		Height: 3, Prev: Value{5}, State: chain.Hash{6}, Payload: []byte("payload"),
		Accused: []Accusation{{First: message(Prevote, Value{7}), Second: message(Prevote, Value{8})}},
	}
	decision := Decision{
		Epoch: 2, Height: 3, Round: 4, Block: block.Bytes(),
		Certificate: consensus.Certificate{Signers: []int{1, 258}, Signatures: [][]byte{signature, signature}},
	}
	proposal := message(Proposal, decision.Value())
	proposal.ValidRound, proposal.Block = 1, block.Bytes()

	for name, m := range map[string]Message{
		"proposal": proposal, "prevote": message(Prevote, Value{}), "precommit": message(Precommit, decision.Value()),
	} {
		requireReleasedBytes(t, name+"-signed", m.Content())
		m.raw = requireReleasedBytes(t, name, m.Bytes())
		decoded, err := DecodeMessage(m.raw)
		require.NoError(t, err)
		require.Equal(t, m, decoded)
	}

	decodedBlock, err := DecodeBlock(requireReleasedBytes(t, "block", block.Bytes()))
	require.NoError(t, err)
	require.Equal(t, block, decodedBlock)

	decision.raw = requireReleasedBytes(t, "decision", decision.Bytes())
	decodedDecision, err := DecodeDecision(decision.raw)
	require.NoError(t, err)
	require.Equal(t, decision, decodedDecision)
}

// requireReleasedBytes compares an encoding with its golden file and returns it.
func requireReleasedBytes(t *testing.T, name string, encoded []byte) []byte {
	t.Helper()
	golden, err := os.ReadFile("testdata/released/" + name + ".hex")
	require.NoError(t, err)
	require.Equal(t, string(bytes.TrimSpace(golden)), hex.EncodeToString(encoded), name)
	return encoded
}
