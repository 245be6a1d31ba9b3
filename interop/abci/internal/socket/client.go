package socket

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

const (
	reportPause = 5 * time.Second // while the application is starting
	redialPause = 50 * time.Millisecond
	stopGrace   = 5 * time.Second // so that a stopping node commits the block that it has begun
)

// Client has ABCI's four connections. Once Dial has succeeded, it is safe for concurrent use.
// Calls cannot be cancelled singly, because the application would carry them out anyway.
type Client struct{ consensus, mempool, info, snapshot *conn }

// Dial connects until s closes. It waits for the application without a limit, and says so to report.
// fail is called when a connection breaks. Calls fail soon after ctx ends.
func (c *Client) Dial(ctx context.Context, s *registry.Scope, network, address string, report, fail func(error)) error {
	for _, slot := range []**conn{&c.consensus, &c.mempool, &c.info, &c.snapshot} {
		handle, err := registry.Acquire(s, "ABCI connection",
			func(context.Context) (net.Conn, error) { return connect(ctx, network, address, report) },
			func(_ context.Context, c net.Conn) error { _ = c.Close(); return nil }) // a broken one is closed already
		if err != nil {
			return err
		}
		socket := handle.Value()
		opened := &conn{socket: socket, reader: bufio.NewReader(socket), fail: func(error) {}}
		if err := opened.greet(ctx, address, report); err != nil {
			return err
		}
		env.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Now().Add(stopGrace)) })
		opened.fail, *slot = fail, opened
	}
	return nil
}

// greet waits for the answer to Echo. An application may listen long before it serves.
func (c *conn) greet(ctx context.Context, address string, report func(error)) error {
	advice := address + " must serve the socket protocol of ABCI 2, and not gRPC"
	defer env.AfterFunc(ctx, func() { _ = c.socket.SetDeadline(time.Now()) })() // it fails only on a closed socket
	defer time.AfterFunc(reportPause, func() { report(fmt.Errorf("abci: waiting for the application to answer; %s", advice)) }).Stop()
	if _, err := c.exchange(method{"Echo", 1, 2}, appendField(nil, 1, []byte("synod"))); err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("%w; %s", err, advice))
	}
	return nil
}

func connect(ctx context.Context, network, address string, report func(error)) (net.Conn, error) {
	for reportAt := time.Now().Add(time.Second); ; {
		c, err := (&net.Dialer{Timeout: reportPause}).DialContext(ctx, network, address)
		if err == nil {
			return c, nil
		}
		if _, malformed := errors.AsType[*net.AddrError](err); malformed || errors.Is(err, syscall.EINVAL) {
			return nil, fmt.Errorf("%w: %w", ErrApplication, err)
		}
		if time.Now().After(reportAt) {
			report(fmt.Errorf("abci: waiting for the application: %w", err))
			reportAt = time.Now().Add(reportPause)
		}
		if err := env.Sleep(ctx, redialPause); err != nil {
			return nil, err
		}
	}
}

type request interface{ Marshal() ([]byte, error) }

type response[R any] interface {
	*R
	Unmarshal([]byte) error
}

func call[R any, P response[R]](c *conn, m method, r request) (*R, error) {
	all, err := callAll[R, P](c, m, r)
	if err != nil {
		return nil, err
	}
	return &all[0], nil
}

func callAll[R any, P response[R]](c *conn, m method, requests ...request) (_ []R, err error) {
	raw := make([][]byte, len(requests))
	for i, r := range requests {
		if raw[i], err = encode(r); err != nil {
			return nil, fmt.Errorf("abci: encoding %s: %w", m.name, err)
		}
	}
	if raw, err = c.exchange(m, raw...); err != nil {
		return nil, err
	}
	responses := make([]R, len(raw))
	for i := range raw {
		if err := decode(raw[i], P(&responses[i])); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrApplication, m.name, err)
		}
	}
	return responses, nil
}

// Info returns the application's last block. The request names the release of CometBFT whose messages the
// client sends, and not the one that is linked.
func (c *Client) Info() (*pb.InfoResponse, error) {
	return call[pb.InfoResponse](c.info, method{"Info", 3, 4}, &pb.InfoRequest{
		Version: "1.0.1", BlockVersion: 11, P2PVersion: 9, AbciVersion: "2.1.0",
	})
}

// CheckTx returns one response for each transaction.
func (c *Client) CheckTx(kind pb.CheckTxType, txs ...[]byte) ([]pb.CheckTxResponse, error) {
	requests := make([]request, len(txs))
	for i, tx := range txs {
		requests[i] = &pb.CheckTxRequest{Tx: tx, Type: kind}
	}
	return callAll[pb.CheckTxResponse](c.mempool, method{"CheckTx", 8, 9}, requests...)
}

// Query reads the application's state.
func (c *Client) Query(r *pb.QueryRequest) (*pb.QueryResponse, error) {
	return call[pb.QueryResponse](c.info, method{"Query", 6, 7}, r)
}

// InitChain gives the application the genesis. Only one of CometBFT 0.39 or later can take an authority.
func (c *Client) InitChain(r *pb.InitChainRequest, authority string) (*pb.InitChainResponse, error) {
	return call[pb.InitChainResponse](c.consensus, method{"InitChain", 5, 6}, initChainRequest{*r, authority})
}

// PrepareProposal lets the application choose a block's transactions.
func (c *Client) PrepareProposal(r *pb.PrepareProposalRequest) (*pb.PrepareProposalResponse, error) {
	return call[pb.PrepareProposalResponse](c.consensus, method{"PrepareProposal", 16, 17}, r)
}

// ProcessProposal asks whether a block is valid.
func (c *Client) ProcessProposal(r *pb.ProcessProposalRequest) (*pb.ProcessProposalResponse, error) {
	return call[pb.ProcessProposalResponse](c.consensus, method{"ProcessProposal", 17, 18}, r)
}

// ExtendVote returns the application's data for this validator's vote.
func (c *Client) ExtendVote(r *pb.ExtendVoteRequest) (*pb.ExtendVoteResponse, error) {
	return call[pb.ExtendVoteResponse](c.consensus, method{"ExtendVote", 18, 19}, r)
}

// VerifyVoteExtension asks whether another validator's data is valid.
func (c *Client) VerifyVoteExtension(r *pb.VerifyVoteExtensionRequest) (*pb.VerifyVoteExtensionResponse, error) {
	return call[pb.VerifyVoteExtensionResponse](c.consensus, method{"VerifyVoteExtension", 19, 20}, r)
}

// FinalizeBlock executes a decided block.
func (c *Client) FinalizeBlock(r *pb.FinalizeBlockRequest) (*pb.FinalizeBlockResponse, error) {
	return call[pb.FinalizeBlockResponse](c.consensus, method{"FinalizeBlock", 20, 21}, r)
}

// Commit makes the application store the executed block's state.
func (c *Client) Commit() (*pb.CommitResponse, error) {
	return call[pb.CommitResponse](c.consensus, method{"Commit", 11, 12}, &pb.CommitRequest{})
}

// ListSnapshots returns the snapshots that the application can serve.
func (c *Client) ListSnapshots() (*pb.ListSnapshotsResponse, error) {
	return call[pb.ListSnapshotsResponse](c.snapshot, method{"ListSnapshots", 12, 13}, &pb.ListSnapshotsRequest{})
}

// OfferSnapshot begins a restore.
func (c *Client) OfferSnapshot(r *pb.OfferSnapshotRequest) (*pb.OfferSnapshotResponse, error) {
	return call[pb.OfferSnapshotResponse](c.snapshot, method{"OfferSnapshot", 13, 14}, r)
}

// LoadSnapshotChunk reads a part of a snapshot.
func (c *Client) LoadSnapshotChunk(r *pb.LoadSnapshotChunkRequest) (*pb.LoadSnapshotChunkResponse, error) {
	return call[pb.LoadSnapshotChunkResponse](c.snapshot, method{"LoadSnapshotChunk", 14, 15}, r)
}

// ApplySnapshotChunk restores a part of the offered snapshot.
func (c *Client) ApplySnapshotChunk(r *pb.ApplySnapshotChunkRequest) (*pb.ApplySnapshotChunkResponse, error) {
	return call[pb.ApplySnapshotChunkResponse](c.snapshot, method{"ApplySnapshotChunk", 15, 16}, r)
}
