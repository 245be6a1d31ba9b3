package abci

import (
	"io"
	"net"
	"sync/atomic"
	"testing"

	abciserver "github.com/cometbft/cometbft/abci/server"
	v040 "github.com/cometbft/cometbft/abci/types"
	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/api/cometbft/abci/v1beta1"
	"github.com/cometbft/cometbft/api/cometbft/abci/v1beta2"
	v038 "github.com/cometbft/cometbft/api/cometbft/abci/v1beta3"
	cryptopb "github.com/cometbft/cometbft/api/cometbft/crypto/v1"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/store"
)

// The application has the messages of CometBFT v0.38. It doubles the genesis power, and sets the
// power to 7 once it has seen a recheck.
func TestABCI20Messages(t *testing.T) {
	var rechecked atomic.Bool
	answer := func(q *v038.Request) (r v038.Response) {
		switch q := q.Value.(type) {
		case *v038.Request_Echo:
			r.Value = &v038.Response_Echo{Echo: &v1beta1.ResponseEcho{Message: q.Echo.Message}}
		case *v038.Request_Flush:
			r.Value = &v038.Response_Flush{Flush: &v1beta1.ResponseFlush{}}
		case *v038.Request_Info:
			r.Value = &v038.Response_Info{Info: &v1beta1.ResponseInfo{}}
		case *v038.Request_InitChain:
			q.InitChain.Validators[0].Power *= 2
			r.Value = &v038.Response_InitChain{InitChain: &v038.ResponseInitChain{Validators: q.InitChain.Validators, ConsensusParams: q.InitChain.ConsensusParams}}
		case *v038.Request_CheckTx:
			rechecked.Store(q.CheckTx.Type == v1beta1.CheckTxType_Recheck)
			r.Value = &v038.Response_CheckTx{CheckTx: &v038.ResponseCheckTx{}}
		case *v038.Request_PrepareProposal:
			r.Value = &v038.Response_PrepareProposal{PrepareProposal: &v1beta2.ResponsePrepareProposal{}}
		case *v038.Request_ProcessProposal:
			r.Value = &v038.Response_ProcessProposal{ProcessProposal: &v1beta2.ResponseProcessProposal{Status: v1beta2.ResponseProcessProposal_ACCEPT}}
		case *v038.Request_FinalizeBlock:
			done := new(v038.ResponseFinalizeBlock)
			key := (&cryptopb.PublicKey_Ed25519{Ed25519: update(0, 0).PubKeyBytes})
			if rechecked.Load() {
				done.ValidatorUpdates = []v1beta1.ValidatorUpdate{{PubKey: cryptopb.PublicKey{Sum: key}, Power: 7}}
			}
			r.Value = &v038.Response_FinalizeBlock{FinalizeBlock: done}
		case *v038.Request_Commit:
			r.Value = &v038.Response_Commit{Commit: &v038.ResponseCommit{}}
		}
		return r
	}
	n := newCluster(t, tendermint.Protocol(), 1).startOn(0, serveRaw(t, func(c net.Conn) {
		for q := new(v038.Request); v040.ReadMessage(c, q) == nil; {
			_ = v040.WriteMessage(new(answer(q)), c)
		}
	}), store.NewMemory())
	require.NoError(t, n.await(func(s Status) bool { return s.Power == 20 }))
	n.submit("stays in the mempool")
	require.NoError(t, n.await(func(s Status) bool { return s.Power == 7 }))
}

func TestOtherServersAreRefused(t *testing.T) {
	for cause, greeting := range map[string]string{
		"not gRPC":            "\x00\x00\x00\x04\x00\x00\x00\x00\x00",
		"4294967295 bytes":    "\xff\xff\xff\xff\x0f",
		"unexpected response": "\x02\x22\x00",
		`exception "no"`:      "\x06\x0a\x04\x0a\x02no" + "\x02\x1a\x00", // and a flush
	} {
		app := serveRaw(t, func(c net.Conn) {
			_, _ = io.WriteString(c, greeting)
			_, _ = io.Copy(io.Discard, c)
		})
		err := newCluster(t, tendermint.Protocol(), 1).startOn(0, app, store.NewMemory()).failure()
		require.ErrorIs(t, err, ErrApplication)
		require.ErrorContains(t, err, cause)
	}
}

func TestNodeWaitsForItsApplication(t *testing.T) {
	t.Parallel()
	c, address, reports := newCluster(t, tendermint.Protocol(), 1), "unix://"+SocketPath(t), make(chan error, 100)
	require.ErrorContains(t, c.startOn(0, "tcp://127.0.0.1:99999", store.NewMemory()).failure(), "invalid port")
	c.base.Report = func(err error) {
		select {
		case reports <- err:
		default:
		}
	}
	n := c.startOn(0, address, store.NewMemory())
	for range 2 {
		require.ErrorContains(t, <-reports, "waiting for the application")
	}
	server := abciserver.NewSocketServer(address, v040.NewBaseApplication())
	require.NoError(t, server.Start())
	defer func() { n.stop(); _ = server.Stop() }()
	n.reach(2)
}

// CometBFT's decoder skips a group whose ends do not match, and the reader of the old key fields stops there.
func TestMalformedValidatorListIsRefused(t *testing.T) {
	field := func(number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
	}
	const initChain, validators = 6, 2
	group := protowire.AppendTag(protowire.AppendTag(nil, 20, protowire.StartGroupType), 21, protowire.EndGroupType)
	malformed := protowire.AppendBytes(nil, field(initChain, append(group, field(validators, nil)...)))
	app := serveRaw(t, func(c net.Conn) {
		for q := new(pb.Request); v040.ReadMessage(c, q) == nil; {
			switch q.Value.(type) { // the node reports a failed write
			case *pb.Request_Echo:
				_ = v040.WriteMessage(v040.ToResponseEcho(q.GetEcho().Message), c)
			case *pb.Request_Flush:
				_ = v040.WriteMessage(v040.ToResponseFlush(), c)
			case *pb.Request_Info:
				_ = v040.WriteMessage(v040.ToResponseInfo(new(v040.ResponseInfo)), c)
			default:
				_, _ = c.Write(malformed)
			}
		}
	})
	require.ErrorContains(t, newCluster(t, tendermint.Protocol(), 1).startOn(0, app, store.NewMemory()).failure(), "malformed list of 1 validator updates")
}
