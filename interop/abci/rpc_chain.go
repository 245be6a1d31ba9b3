package abci

import (
	"cmp"
	"strings"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometp2p "github.com/cometbft/cometbft/p2p"
	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cometbft/cometbft/version"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// rpcVersion names the dialect of the RPC. Clients choose their decoder by it.
const rpcVersion = "0.38.23+synod"

// status must not call the application: the Cosmos SDK asks for it while it answers a Query.
func (r *rpc) status(c *jsonrpc.Context) (*results.ResultStatus, error) {
	ctx, key := c.Context(), r.Key
	first, err := r.earliest(ctx)
	s := r.View.Load(ctx)
	return &results.ResultStatus{
		NodeInfo: cometp2p.DefaultNodeInfo{
			ProtocolVersion: cometp2p.ProtocolVersion{Block: version.BlockProtocol, App: s.params().Version.App},
			DefaultNodeID:   cometp2p.PubKeyToID(ed25519.PubKey(key[:])), Network: r.Genesis.request.ChainId, Version: rpcVersion,
			ListenAddr: cmp.Or(strings.Join(r.listeners(), ","), string(r.Network.Self())),
			Moniker:    r.Moniker, Other: cometp2p.DefaultNodeInfoOther{TxIndex: "on", RPCAddress: "tcp://" + c.HTTPReq.Host},
		},
		SyncInfo: results.SyncInfo{
			LatestBlockHash: showID(s.Hash).Hash, LatestAppHash: r.shownAppHash(s, s.Version), LatestBlockHeight: s.Height, LatestBlockTime: timeOf(s.Time),
			EarliestBlockHash: showID(first.Hash).Hash, EarliestAppHash: r.shownAppHash(first, s.Version),
			EarliestBlockHeight: first.Height, EarliestBlockTime: timeOf(first.Time),
			CatchingUp: env.Now(ctx).Sub(timeOf(s.Time)) > r.StallTime,
		},
		ValidatorInfo: results.ValidatorInfo{Address: addressOf(key), PubKey: ed25519.PubKey(key[:]), VotingPower: s.Validators.power(key)},
	}, err
}

// shownAppHash returns the app hash in the header of a state's last block, or nil if the node lacks that header.
// Before version 2 it is the one after that block, which nodes of v0.3.0 in the same network show.
func (r *rpc) shownAppHash(after state, version uint8) []byte {
	if version < 2 {
		return after.AppHash
	}
	before, _ := r.Blocks.stateAt(after.Height - 1)
	return before.AppHash
}

// listeners returns the addresses at which peers reach this node, if the network knows them.
func (r *rpc) listeners() []string {
	if network, ok := r.Network.(interface{ Addrs() []string }); ok {
		return network.Addrs()
	}
	return nil
}

func (r *rpc) netInfo(c *jsonrpc.Context) (*results.ResultNetInfo, error) {
	peers, err := stm.Query(c.Context(), r.Network.Connected)
	listeners := r.listeners()
	info := &results.ResultNetInfo{Listening: len(listeners) > 0, Listeners: listeners, NPeers: len(peers), Peers: make([]results.Peer, len(peers))}
	for i, peer := range peers {
		info.Peers[i].NodeInfo.DefaultNodeID = cometp2p.ID(peer)
	}
	return info, err
}

func (r *rpc) stateBefore(c *jsonrpc.Context, requested *int64) (state, error) {
	height, err := r.height(c, requested, 1)
	if err != nil {
		return state{}, err
	}
	s, err := r.Blocks.stateAt(height - 1)
	return s, r.explainPruned(c.Context(), height, err)
}

func (r *rpc) validators(c *jsonrpc.Context, height *int64, number, size *int) (*results.ResultValidators, error) {
	s, err := r.stateBefore(c, height)
	p, total := pageOf(number, size), len(s.Validators)
	if err := cmp.Or(err, p.check(total)); err != nil {
		return nil, err
	}
	shown := s.Validators[p.skip():min(p.skip()+p.size, total)]
	return &results.ResultValidators{BlockHeight: s.Height + 1, Validators: shown.comet().Validators, Count: len(shown), Total: total}, nil
}

// paramsJSON is the ConsensusParams of CometBFT 1.0, with the section "abci" of 0.38.
type paramsJSON struct {
	Block     types.BlockParams     `json:"block"`
	Evidence  types.EvidenceParams  `json:"evidence"`
	Validator types.ValidatorParams `json:"validator"`
	Version   types.VersionParams   `json:"version"`
	Synchrony types.SynchronyParams `json:"synchrony"`
	Feature   types.FeatureParams   `json:"feature"`
	ABCI      abciParamsJSON        `json:"abci"`
	Authority *authorityJSON        `json:"authority,omitempty"` // only in the genesis
}

type abciParamsJSON struct {
	VoteExtensionsEnableHeight int64 `json:"vote_extensions_enable_height"`
}

func showParams(p types.ConsensusParams) paramsJSON {
	return paramsJSON{p.Block, p.Evidence, p.Validator, p.Version, p.Synchrony, p.Feature, abciParamsJSON{p.Feature.VoteExtensionsEnableHeight}, nil}
}

type paramsResultJSON struct {
	Height int64      `json:"block_height"`
	Params paramsJSON `json:"consensus_params"`
}

func (r *rpc) params(c *jsonrpc.Context, height *int64) (*paramsResultJSON, error) {
	s, err := r.stateBefore(c, height)
	return &paramsResultJSON{s.Height + 1, showParams(s.params())}, err
}
