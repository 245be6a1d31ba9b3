package abci

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync/atomic"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
)

// journal is an application whose state lists a hash of every FinalizeBlock request. It fails on
// calls out of order, and has a snapshot at every fifth height. Its transactions are "power I N",
// "until HEIGHT", which is never proposed, and anything else.
type journal struct {
	baseApp
	state, staged []byte
	restoring     []byte
	retried       bool

	commits, restored atomic.Int64
	onInit            comet.InitChainResponse
	onFinalize        func(*comet.FinalizeBlockRequest, *comet.FinalizeBlockResponse)
	retainHeight      int64
}

const journalChunks = 4

func hashOf(b []byte) []byte { h := sha256.Sum256(b); return h[:] }

func (j *journal) height() int64 { return int64(len(j.state) / sha256.Size) }

func (j *journal) expect(height int64) error {
	if height != j.height()+1 {
		return fmt.Errorf("a call for block %d after block %d", height, j.height())
	}
	return nil
}

func (j *journal) Info(context.Context, *comet.InfoRequest) (*comet.InfoResponse, error) {
	return &comet.InfoResponse{LastBlockHeight: j.height(), LastBlockAppHash: hashOf(j.state)}, nil
}

func (j *journal) InitChain(context.Context, *comet.InitChainRequest) (*comet.InitChainResponse, error) {
	return &j.onInit, j.expect(1)
}

func (j *journal) CheckTx(_ context.Context, r *comet.CheckTxRequest) (*comet.CheckTxResponse, error) {
	var until int64
	if _, err := fmt.Sscanf(string(r.Tx), "until %d", &until); err == nil && r.Type == comet.CHECK_TX_TYPE_RECHECK && j.height() > until {
		return &comet.CheckTxResponse{Code: 1}, nil
	}
	return &comet.CheckTxResponse{GasWanted: int64(len(r.Tx))}, nil
}

func isHeld(tx []byte) bool { return bytes.HasPrefix(tx, []byte("until")) }

func (j *journal) PrepareProposal(_ context.Context, r *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error) {
	return &comet.PrepareProposalResponse{Txs: slices.DeleteFunc(r.Txs, isHeld)}, j.expect(r.Height)
}

func (j *journal) ProcessProposal(_ context.Context, r *comet.ProcessProposalRequest) (*comet.ProcessProposalResponse, error) {
	if slices.ContainsFunc(r.Txs, isHeld) {
		return &comet.ProcessProposalResponse{Status: comet.PROCESS_PROPOSAL_STATUS_REJECT}, nil
	}
	return &comet.ProcessProposalResponse{Status: comet.PROCESS_PROPOSAL_STATUS_ACCEPT}, j.expect(r.Height)
}

func (j *journal) FinalizeBlock(_ context.Context, r *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error) {
	raw, _ := r.Marshal()
	j.staged = slices.Concat(j.state, hashOf(raw))
	response := &comet.FinalizeBlockResponse{AppHash: hashOf(j.staged)}
	for _, tx := range r.Txs {
		var i, power int
		if _, err := fmt.Sscanf(string(tx), "power %d %d", &i, &power); err == nil {
			response.ValidatorUpdates = append(response.ValidatorUpdates, update(i, int64(power)))
		}
		response.TxResults = append(response.TxResults, &comet.ExecTxResult{})
	}
	if j.onFinalize != nil {
		j.onFinalize(r, response)
	}
	return response, j.expect(r.Height)
}

func (j *journal) Commit(context.Context, *comet.CommitRequest) (*comet.CommitResponse, error) {
	if j.staged == nil {
		return nil, fmt.Errorf("a second Commit of block %d", j.height())
	}
	j.state, j.staged = j.staged, nil
	j.commits.Add(1)
	return &comet.CommitResponse{RetainHeight: j.retainHeight}, nil
}

func (j *journal) ListSnapshots(context.Context, *comet.ListSnapshotsRequest) (*comet.ListSnapshotsResponse, error) {
	r := new(comet.ListSnapshotsResponse)
	for height := int64(5); height <= j.height(); height += 5 {
		r.Snapshots = append(r.Snapshots, &comet.Snapshot{Height: uint64(height), Format: 1, Chunks: journalChunks})
	}
	return r, nil
}

func (j *journal) LoadSnapshotChunk(_ context.Context, r *comet.LoadSnapshotChunkRequest) (*comet.LoadSnapshotChunkResponse, error) {
	size := r.Height * sha256.Size / journalChunks
	return &comet.LoadSnapshotChunkResponse{Chunk: j.state[uint64(r.Chunk)*size:][:size]}, nil
}

func (j *journal) OfferSnapshot(context.Context, *comet.OfferSnapshotRequest) (*comet.OfferSnapshotResponse, error) {
	j.restoring = nil
	return &comet.OfferSnapshotResponse{Result: comet.OFFER_SNAPSHOT_RESULT_ACCEPT}, nil
}

// ApplySnapshotChunk verifies nothing. It asks once for the first two chunks again.
func (j *journal) ApplySnapshotChunk(_ context.Context, r *comet.ApplySnapshotChunkRequest) (*comet.ApplySnapshotChunkResponse, error) {
	if r.Index == 1 && !j.retried {
		j.retried, j.restoring = true, nil
		return &comet.ApplySnapshotChunkResponse{Result: comet.APPLY_SNAPSHOT_CHUNK_RESULT_RETRY, RefetchChunks: []uint32{0}}, nil
	}
	j.restoring = append(j.restoring, r.Chunk...)
	if r.Index == journalChunks-1 {
		j.state = j.restoring
		j.restored.Store(j.height())
	}
	return &comet.ApplySnapshotChunkResponse{Result: comet.APPLY_SNAPSHOT_CHUNK_RESULT_ACCEPT}, nil
}
