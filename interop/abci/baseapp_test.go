package abci

import (
	"context"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

// baseApp is an application that accepts every transaction, block and vote, and has no state.
type baseApp struct{}

func (baseApp) Info(context.Context, *comet.InfoRequest) (*comet.InfoResponse, error) {
	return new(comet.InfoResponse), nil
}

func (baseApp) InitChain(context.Context, *comet.InitChainRequest) (*comet.InitChainResponse, error) {
	return new(comet.InitChainResponse), nil
}

func (baseApp) Query(context.Context, *comet.QueryRequest) (*comet.QueryResponse, error) {
	return new(comet.QueryResponse), nil
}

func (baseApp) CheckTx(context.Context, *comet.CheckTxRequest) (*comet.CheckTxResponse, error) {
	return new(comet.CheckTxResponse), nil
}

func (baseApp) PrepareProposal(_ context.Context, q *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	return &comet.PrepareProposalResponse{Txs: blocks.FirstFitting(q.Txs, q.MaxTxBytes)}, nil
}

func (baseApp) ProcessProposal(context.Context, *comet.ProcessProposalRequest) (*comet.ProcessProposalResponse, error) {
	return &comet.ProcessProposalResponse{Status: comet.PROCESS_PROPOSAL_STATUS_ACCEPT}, nil
}

func (baseApp) ExtendVote(context.Context, *comet.ExtendVoteRequest) (*comet.ExtendVoteResponse, error) {
	return new(comet.ExtendVoteResponse), nil
}

func (baseApp) VerifyVoteExtension(context.Context, *comet.VerifyVoteExtensionRequest) (*comet.VerifyVoteExtensionResponse, error) {
	return &comet.VerifyVoteExtensionResponse{Status: comet.VERIFY_VOTE_EXTENSION_STATUS_ACCEPT}, nil
}

func (baseApp) FinalizeBlock(_ context.Context, q *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error) {
	r := new(comet.FinalizeBlockResponse)
	for range q.Txs {
		r.TxResults = append(r.TxResults, new(comet.ExecTxResult))
	}
	return r, nil
}

func (baseApp) Commit(context.Context, *comet.CommitRequest) (*comet.CommitResponse, error) {
	return new(comet.CommitResponse), nil
}

func (baseApp) ListSnapshots(context.Context, *comet.ListSnapshotsRequest) (*comet.ListSnapshotsResponse, error) {
	return new(comet.ListSnapshotsResponse), nil
}

func (baseApp) LoadSnapshotChunk(context.Context, *comet.LoadSnapshotChunkRequest) (*comet.LoadSnapshotChunkResponse, error) {
	return new(comet.LoadSnapshotChunkResponse), nil
}

func (baseApp) OfferSnapshot(context.Context, *comet.OfferSnapshotRequest) (*comet.OfferSnapshotResponse, error) {
	return new(comet.OfferSnapshotResponse), nil
}

func (baseApp) ApplySnapshotChunk(context.Context, *comet.ApplySnapshotChunkRequest) (*comet.ApplySnapshotChunkResponse, error) {
	return new(comet.ApplySnapshotChunkResponse), nil
}
