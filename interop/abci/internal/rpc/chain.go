package rpc

import (
	"cmp"
	"strings"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometp2p "github.com/cometbft/cometbft/p2p"
	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/version"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// rpcVersion names the dialect of the RPC. Clients choose their decoder by it.
const rpcVersion = "0.38.23+synod"

// status must not call the application: the Cosmos SDK asks for it while it answers a Query.
func (r *Server) status(c *jsonrpc.Context) (*results.ResultStatus, error) {
	ctx, key := c.Context(), r.Key
	first, err := r.earliest(ctx)
	s := r.View.Load(ctx)
	return &results.ResultStatus{
		NodeInfo: cometp2p.DefaultNodeInfo{
			ProtocolVersion: cometp2p.ProtocolVersion{Block: version.BlockProtocol, App: s.ConsensusParams().Version.App},
			DefaultNodeID:   cometp2p.PubKeyToID(ed25519.PubKey(key[:])), Network: r.Genesis.Request.ChainId, Version: rpcVersion,
			ListenAddr: cmp.Or(strings.Join(r.listeners(), ","), string(r.Network.Self())),
			Moniker:    r.Moniker, Other: cometp2p.DefaultNodeInfoOther{TxIndex: "on", RPCAddress: "tcp://" + c.HTTPReq.Host},
		},
		SyncInfo: results.SyncInfo{
			LatestBlockHash: showID(s.Hash).Hash, LatestAppHash: r.shownAppHash(s, s.Version), LatestBlockHeight: s.Height, LatestBlockTime: blocks.TimeOf(s.Time),
			EarliestBlockHash: showID(first.Hash).Hash, EarliestAppHash: r.shownAppHash(first, s.Version),
			EarliestBlockHeight: first.Height, EarliestBlockTime: blocks.TimeOf(first.Time),
			CatchingUp: env.Now(ctx).Sub(blocks.TimeOf(s.Time)) > r.StallTime,
		},
		ValidatorInfo: results.ValidatorInfo{Address: blocks.AddressOf(key), PubKey: ed25519.PubKey(key[:]), VotingPower: s.Validators.Power(key)},
	}, err
}

// shownAppHash returns the app hash in the header of a state's last block, or nil if the node lacks that header.
// Before version 2 it is the one after that block, which nodes of v0.3.0 in the same network show.
func (r *Server) shownAppHash(after blocks.State, version uint8) []byte {
	if version < 2 {
		return after.AppHash
	}
	before, _ := r.Blocks.StateAt(after.Height - 1)
	return before.AppHash
}

// listeners returns the addresses at which peers reach this node, if the network knows them.
func (r *Server) listeners() []string {
	return guards.Of(r.Network).Addrs()
}

func (r *Server) netInfo(c *jsonrpc.Context) (*results.ResultNetInfo, error) {
	peers := stm.Peek(c.Context(), r.Network.Connected)
	listeners := r.listeners()
	info := &results.ResultNetInfo{Listening: len(listeners) > 0, Listeners: listeners, NPeers: len(peers), Peers: make([]results.Peer, len(peers))}
	for i, peer := range peers {
		info.Peers[i].NodeInfo.DefaultNodeID = cometp2p.ID(peer)
	}
	return info, nil
}

func (r *Server) stateBefore(c *jsonrpc.Context, requested *int64) (blocks.State, error) {
	height, err := r.height(c, requested, 1)
	if err != nil {
		return blocks.State{}, err
	}
	s, err := r.Blocks.StateAt(height - 1)
	return s, r.explainPruned(c.Context(), height, err)
}

func (r *Server) validators(c *jsonrpc.Context, height *int64, number, size *int) (*results.ResultValidators, error) {
	s, err := r.stateBefore(c, height)
	p, total := pageOf(number, size), len(s.Validators)
	if err := cmp.Or(err, p.check(total)); err != nil {
		return nil, err
	}
	shown := s.Validators[p.skip():min(p.skip()+p.size, total)]
	return &results.ResultValidators{BlockHeight: s.Height + 1, Validators: shown.Comet().Validators, Count: len(shown), Total: total}, nil
}

type paramsResultJSON struct {
	Height int64             `json:"block_height"`
	Params blocks.ParamsJSON `json:"consensus_params"`
}

func (r *Server) params(c *jsonrpc.Context, height *int64) (*paramsResultJSON, error) {
	s, err := r.stateBefore(c, height)
	return &paramsResultJSON{s.Height + 1, blocks.ShowParams(s.ConsensusParams())}, err
}
