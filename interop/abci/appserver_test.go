package abci

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"

	v040 "github.com/cometbft/cometbft/abci/types"
	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
)

// application has the calls of ABCI 2.1, which is that of CometBFT v1.0.
type application interface {
	Info(context.Context, *comet.InfoRequest) (*comet.InfoResponse, error)
	InitChain(context.Context, *comet.InitChainRequest) (*comet.InitChainResponse, error)
	Query(context.Context, *comet.QueryRequest) (*comet.QueryResponse, error)
	CheckTx(context.Context, *comet.CheckTxRequest) (*comet.CheckTxResponse, error)
	PrepareProposal(context.Context, *comet.PrepareProposalRequest) (*comet.PrepareProposalResponse, error)
	ProcessProposal(context.Context, *comet.ProcessProposalRequest) (*comet.ProcessProposalResponse, error)
	ExtendVote(context.Context, *comet.ExtendVoteRequest) (*comet.ExtendVoteResponse, error)
	VerifyVoteExtension(context.Context, *comet.VerifyVoteExtensionRequest) (*comet.VerifyVoteExtensionResponse, error)
	FinalizeBlock(context.Context, *comet.FinalizeBlockRequest) (*comet.FinalizeBlockResponse, error)
	Commit(context.Context, *comet.CommitRequest) (*comet.CommitResponse, error)
	ListSnapshots(context.Context, *comet.ListSnapshotsRequest) (*comet.ListSnapshotsResponse, error)
	LoadSnapshotChunk(context.Context, *comet.LoadSnapshotChunkRequest) (*comet.LoadSnapshotChunkResponse, error)
	OfferSnapshot(context.Context, *comet.OfferSnapshotRequest) (*comet.OfferSnapshotResponse, error)
	ApplySnapshotChunk(context.Context, *comet.ApplySnapshotChunkRequest) (*comet.ApplySnapshotChunkResponse, error)
}

// appServer serves an application on the socket protocol. The calls of all its connections take turns.
type appServer struct {
	app   application
	mutex sync.Mutex
}

// serve answers the requests of one connection. A failed call ends it after an exception, as in CometBFT.
func (s *appServer) serve(c net.Conn) {
	in := bufio.NewReader(c)
	for q := new(comet.Request); v040.ReadMessage(in, q) == nil; q = new(comet.Request) {
		r, err := s.answer(context.Background(), q)
		if err != nil {
			r = exception(err)
		}
		if v040.WriteMessage(r, c) != nil || err != nil {
			return
		}
	}
}

func exception(err error) *comet.Response {
	return &comet.Response{Value: &comet.Response_Exception{Exception: &comet.ExceptionResponse{Error: err.Error()}}}
}

func (s *appServer) answer(ctx context.Context, request *comet.Request) (*comet.Response, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	switch q := request.Value.(type) {
	case *comet.Request_Echo:
		return &comet.Response{Value: &comet.Response_Echo{Echo: &comet.EchoResponse{Message: q.Echo.Message}}}, nil
	case *comet.Request_Flush:
		return &comet.Response{Value: &comet.Response_Flush{Flush: new(comet.FlushResponse)}}, nil
	case *comet.Request_Info:
		r, err := s.app.Info(ctx, q.Info)
		return &comet.Response{Value: &comet.Response_Info{Info: r}}, err
	case *comet.Request_InitChain:
		r, err := s.app.InitChain(ctx, q.InitChain)
		return &comet.Response{Value: &comet.Response_InitChain{InitChain: r}}, err
	case *comet.Request_Query:
		r, err := s.app.Query(ctx, q.Query)
		return &comet.Response{Value: &comet.Response_Query{Query: r}}, err
	case *comet.Request_CheckTx:
		r, err := s.app.CheckTx(ctx, q.CheckTx)
		return &comet.Response{Value: &comet.Response_CheckTx{CheckTx: r}}, err
	case *comet.Request_PrepareProposal:
		r, err := s.app.PrepareProposal(ctx, q.PrepareProposal)
		return &comet.Response{Value: &comet.Response_PrepareProposal{PrepareProposal: r}}, err
	case *comet.Request_ProcessProposal:
		r, err := s.app.ProcessProposal(ctx, q.ProcessProposal)
		return &comet.Response{Value: &comet.Response_ProcessProposal{ProcessProposal: r}}, err
	case *comet.Request_ExtendVote:
		r, err := s.app.ExtendVote(ctx, q.ExtendVote)
		return &comet.Response{Value: &comet.Response_ExtendVote{ExtendVote: r}}, err
	case *comet.Request_VerifyVoteExtension:
		r, err := s.app.VerifyVoteExtension(ctx, q.VerifyVoteExtension)
		return &comet.Response{Value: &comet.Response_VerifyVoteExtension{VerifyVoteExtension: r}}, err
	case *comet.Request_FinalizeBlock:
		r, err := s.app.FinalizeBlock(ctx, q.FinalizeBlock)
		return &comet.Response{Value: &comet.Response_FinalizeBlock{FinalizeBlock: r}}, err
	case *comet.Request_Commit:
		r, err := s.app.Commit(ctx, q.Commit)
		return &comet.Response{Value: &comet.Response_Commit{Commit: r}}, err
	case *comet.Request_ListSnapshots:
		r, err := s.app.ListSnapshots(ctx, q.ListSnapshots)
		return &comet.Response{Value: &comet.Response_ListSnapshots{ListSnapshots: r}}, err
	case *comet.Request_LoadSnapshotChunk:
		r, err := s.app.LoadSnapshotChunk(ctx, q.LoadSnapshotChunk)
		return &comet.Response{Value: &comet.Response_LoadSnapshotChunk{LoadSnapshotChunk: r}}, err
	case *comet.Request_OfferSnapshot:
		r, err := s.app.OfferSnapshot(ctx, q.OfferSnapshot)
		return &comet.Response{Value: &comet.Response_OfferSnapshot{OfferSnapshot: r}}, err
	case *comet.Request_ApplySnapshotChunk:
		r, err := s.app.ApplySnapshotChunk(ctx, q.ApplySnapshotChunk)
		return &comet.Response{Value: &comet.Response_ApplySnapshotChunk{ApplySnapshotChunk: r}}, err
	}
	return nil, fmt.Errorf("unknown request %T", request.Value)
}
