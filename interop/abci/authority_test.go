package abci

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/store"
)

const testAuthority = "cosmos10d07y265gmmuvt4z0w9aw880jnsr700j6zn9kn"

// nested encodes a value in a field of a field, and so on.
func nested(value []byte, path ...protowire.Number) []byte {
	for _, number := range slices.Backward(path) {
		value = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	return value
}

// nestedIn is the inverse of nested. As in protobuf, the last of several values counts.
func nestedIn(message []byte, path ...protowire.Number) []byte {
	for _, want := range path {
		var value []byte
		for len(message) > 0 {
			number, _, tag := protowire.ConsumeTag(message)
			_, _, size := protowire.ConsumeField(message)
			if number == want {
				value, _ = protowire.ConsumeBytes(message[tag:])
			}
			message = message[size:]
		}
		message = value
	}
	return message
}

// comet040 is an application with the messages of CometBFT 0.40, for which this module has no types.
// Like the Cosmos SDK's, it returns the parameters of InitChain.
type comet040 struct {
	finalize  []byte // the response for each block
	authority atomic.Pointer[string]
}

func (a *comet040) serve(c net.Conn) {
	const initChain, processProposal, finalizeBlock = 5, 17, 20
	for in := bufio.NewReader(c); ; {
		size, _ := binary.ReadUvarint(in)
		request := make([]byte, size)
		if _, err := io.ReadFull(in, request); err != nil || size == 0 {
			return
		}
		var answer []byte
		call, _, _ := protowire.ConsumeTag(request)
		switch call {
		case initChain:
			params := nestedIn(request, initChain, 3)
			a.authority.Store(new(string(nestedIn(params, 6, 1))))
			answer = nested(params, 1)
		case processProposal:
			answer = []byte{0x08, 0x01} // ACCEPT
		case finalizeBlock:
			answer = a.finalize
		}
		_, _ = c.Write(protowire.AppendBytes(nil, nested(answer, call+1))) // the next read fails too
	}
}

func TestAuthorityStopsNoChain(t *testing.T) {
	for _, authority := range []string{"", testAuthority, "admin", "x1", "\xff", strings.Repeat("é", 128)} {
		app := comet040{finalize: nested(slices.Concat(nested([]byte(authority), 6, 1), nested([]byte{0x08, 7}, 4)), 4)}
		n := newCluster(t, tendermint.Protocol(), 1).startOn(0, serveRaw(t, app.serve), store.NewMemory())
		n.reach(2)
		require.EqualValues(t, 7, n.view.Load(t.Context()).ConsensusParams().Version.App, "the other parameters apply")
		require.NoError(t, errorOf(n.rpc.BlockResults(t.Context(), new(int64(1)))))
		n.stop()
	}
}

func TestKeysOfCometBFT040StopNoChain(t *testing.T) {
	for kind, field := range map[string]protowire.Number{"secp256k1": 2, "bls12_381": 3, "ml_dsa_65": 4, "secp256k1eth": 5} {
		c := newCluster(t, tendermint.Protocol(), 1)
		c.editGenesis(`["ed25519"]`, `["ed25519","`+kind+`"]`)
		app := comet040{finalize: nested(append(nested(make([]byte, 48), 1, field), 0x10, 1), 3)} // a power of 1
		n := c.startOn(0, serveRaw(t, app.serve), store.NewMemory())
		n.reach(3)
		require.Len(t, n.view.Load(t.Context()).Next, 1)
		require.Contains(t, n.awaitKind(paramsKind).Cause, kind)
		n.stop()
	}
}

func TestOnlyAStoredChainIgnoresTheGenesisAuthority(t *testing.T) {
	c := newCluster(t, tendermint.Protocol(), 1)
	c.editGenesis(`"synchrony":{"precision":"505000000","message_delay":"15000000000"},`, "")
	plain := c.base.Genesis
	run := func(st store.Store, want string) *testNode { // each application is empty, so it gets a replay
		t.Helper()
		app := new(comet040)
		n := c.startOn(0, serveRaw(t, app.serve), st)
		defer n.stop()
		n.reach(2)
		require.Equal(t, want, *app.authority.Load())
		require.Empty(t, n.genesis.UnknownParams)
		return n
	}
	served := func(n *testNode) []byte {
		genesis, err := n.genesis.Show()
		require.NoError(t, err)
		return genesis
	}
	without, with := store.NewMemory(), store.NewMemory()
	require.Zero(t, run(without, "").monitor.checkAuthority()) // v0.8.0 wrote the same store if it ignored an authority

	c.editGenesis(`"block":`, `"authority":{"authority":"`+testAuthority+`"},"block":`)
	older := run(without, "")
	warning := older.monitor.checkAuthority()
	require.True(t, warning.Warning)
	require.Contains(t, warning.Cause, testAuthority)

	newer := run(with, testAuthority)
	require.Zero(t, newer.monitor.checkAuthority())
	plainHash := older.genesis.Hash
	require.Equal(t, blocks.Digest([][]byte{plainHash[:], []byte(testAuthority)}), newer.genesis.Hash, "as with the option of v0.8.0")

	c.base.Genesis = served(newer)
	run(with, testAuthority)
	c.base.Genesis = served(older)
	require.Equal(t, plainHash, run(store.NewMemory(), "").genesis.Hash, "a new node gets the chain of its source")

	c.base.Genesis = plain
	require.ErrorIs(t, c.startOn(0, serveRaw(t, new(comet040).serve), with).failure(), ErrConfig)
}
