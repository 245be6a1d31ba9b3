package abci

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/p2p/request"
)

const (
	offersMax     = 10
	syncBytesMax  = 16<<20 - 1 // CometBFT allows chunks of 16 MB
	epochPageSize = 1 << 14    // validators in one answer
)

const (
	askOffers   = iota
	askDecision // Number is the decision's
	askEpochs   // from Number downwards
	askChunk    // Number is the snapshot's height
	askChunkHash
	askStateProof // Number is the snapshot's height
	askRetained
)

type syncRequest struct {
	_             struct{} `cbor:",toarray"`
	Kind          uint8
	Number        uint64
	Format, Chunk uint32
}

// offers lists a peer's snapshots. The signature is of its network identity, so all of the peer's
// answers count as the key's.
type offers struct {
	_         struct{} `cbor:",toarray"`
	Key       sign.PublicKey
	Signature []byte
	Snapshots []snapshot
}

// snapshot is an application's snapshot and the chain's state at its height.
type snapshot struct {
	_              struct{} `cbor:",toarray"`
	State          state
	Format, Chunks uint32
	Hash, Metadata []byte
}

func syncProtocol() request.Kind[syncRequest, []byte] {
	return request.Kind[syncRequest, []byte]{Name: "abci-sync", Version: 1, QuestionBytes: 64, AnswerBytes: syncBytesMax, Within: time.Minute}
}

func (n *Node) answerSync(ctx context.Context, q syncRequest) ([]byte, error) {
	switch q.Kind {
	case askOffers:
		return n.listOffers(n.state.Load(ctx))
	case askDecision:
		return n.replica.Load(ctx).Decision(ctx, q.Number)
	case askRetained:
		return n.listRetained(ctx)
	case askEpochs:
		return n.listEpochs(q.Number)
	case askStateProof:
		return n.proveState(int64(q.Number)), nil
	case askChunk:
		return n.loadChunk(q)
	case askChunkHash:
		chunk, err := n.loadChunk(q)
		hash := chain.HashOf(chunk)
		return hash[:], err
	}
	return nil, fmt.Errorf("abci: unknown state sync request %d", q.Kind)
}

func (n *Node) listOffers(tip state) ([]byte, error) {
	r, err := n.app.ListSnapshots()
	if err != nil {
		return nil, err
	}
	o := offers{Key: n.config.Key.Public(), Signature: n.domain("peer").Sign(n.config.Key, []byte(n.config.Network.Self()))}
	slices.SortStableFunc(r.Snapshots, func(a, b *pb.Snapshot) int { return cmp.Compare(b.Height, a.Height) })
	for _, s := range r.Snapshots[:min(len(r.Snapshots), offersMax)] {
		if at, err := n.blocks.stateAt(int64(s.Height)); err == nil && at.Decision > 0 && at.Height < tip.Height { // it is confirmed
			o.Snapshots = append(o.Snapshots, snapshot{State: at, Format: s.Format, Chunks: s.Chunks, Hash: s.Hash, Metadata: s.Metadata})
		}
	}
	return encode(o), nil
}

func (n *Node) listEpochs(number uint64) ([]byte, error) {
	var page []epoch
	for size := 0; ; number-- {
		e, err := load[epoch](n.blocks, keyOf(epochKeys, number))
		if page, size = append(page, e), size+len(e.Validators); err != nil || number == 0 || size >= epochPageSize {
			return encode(page), err
		}
	}
}

// loadChunk asks only for listed chunks, because an application may crash on others.
func (n *Node) loadChunk(q syncRequest) ([]byte, error) {
	listed, err := n.app.ListSnapshots()
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(listed.Snapshots, func(s *pb.Snapshot) bool { return s.Height == q.Number && s.Format == q.Format && q.Chunk < s.Chunks }) {
		return nil, fmt.Errorf("abci: no chunk %d of snapshot %d in format %d", q.Chunk, q.Number, q.Format)
	}
	r, err := n.app.LoadSnapshotChunk(&pb.LoadSnapshotChunkRequest{Height: q.Number, Format: q.Format, Chunk: q.Chunk})
	return r.GetChunk(), err
}
