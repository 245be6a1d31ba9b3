package gouroboros

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"testing"

	"github.com/blinklabs-io/gouroboros/connection"
	"github.com/blinklabs-io/gouroboros/muxer"
	"github.com/blinklabs-io/gouroboros/protocol"
	"github.com/blinklabs-io/gouroboros/protocol/common"
	"github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

var genesis = chain.Tip{Point: chain.Point{Hash: chain.HashOf([]byte("genesis"))}}

// blocks is a chain of n blocks with bodies of so many bytes.
func blocks(n, bytes int) (all []chain.Block) {
	tip := genesis
	for i := range n {
		body := append(make([]byte, bytes), byte(i), byte(i>>8))
		b, err := chain.NewBlock(chain.NewHeader(chain.Fields{
			Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
		}, make([]byte, 500)), body)
		if err != nil {
			panic(err)
		}
		all, tip = append(all, b), b.Header.Tip()
	}
	return all
}

func fragment(bs []chain.Block) chain.Fragment {
	f := chain.NewFragment(genesis)
	for _, b := range bs {
		f, _ = f.Append(b.Header)
	}
	return f
}

// source serves blocks, and follows them as a chain that never moves.
type source struct {
	blocks []chain.Block
	next   *stm.Var[int]
}

func sourceOf(bs []chain.Block) source { return source{bs, stm.NewVar(0)} }

func (s source) Intersect(tx *stm.Tx, points []chain.Point) (chain.Point, bool) {
	s.next.Set(tx, 0)
	return genesis.Point, points[len(points)-1] == genesis.Point
}

func (s source) Next(tx *stm.Tx) (chain.Step, error) {
	i := s.next.Get(tx)
	if i == len(s.blocks) {
		return chain.Step{}, stm.ErrRetry
	}
	s.next.Set(tx, i+1)
	h := s.blocks[i].Header
	return chain.Step{Header: h, To: h.Point(), Tip: s.blocks[len(s.blocks)-1].Header.Tip()}, nil
}

func (s source) Range(_ context.Context, from, to chain.Point) iter.Seq2[chain.Block, error] {
	return func(yield func(chain.Block, error) bool) {
		for _, b := range s.blocks {
			if b.Point().Slot >= from.Slot && b.Point().Slot <= to.Slot && !yield(b, nil) {
				return
			}
		}
	}
}

// theirs are values in gouroboros' words.
func theirPoint(p chain.Point) common.Point {
	if p == genesis.Point {
		return common.NewPointOrigin()
	}
	return common.NewPoint(uint64(p.Slot), p.Hash[:])
}

func theirTip(t chain.Tip) common.Tip {
	return common.Tip{Point: theirPoint(t.Point), BlockNumber: uint64(t.BlockNo)}
}

// asBlock is a block of ours as their servers want it: an array that begins with the header.
func asBlock(h *chain.Header) []byte {
	b, err := cbor.Marshal([]cbor.RawMessage{h.Bytes()})
	if err != nil {
		panic(err)
	}
	return b
}

var errEnough = errors.New("the test has seen enough")

// talking connects a Mux with one of theirs until watch returns. Each side is set up before anything is said.
func talking(t testing.TB, ours []chain.Block, mine func(ctx context.Context, s *registry.Scope, m *Mux), them func(o protocol.ProtocolOptions), watch func(ctx context.Context) error) {
	t.Helper()
	ctx, cancel := env.WithCancelCause(context.Background())
	a, b := net.Pipe()
	err := registry.Run(context.Background(), func(_ context.Context, s *registry.Scope) error {
		m, err := New(s, a, Config{Genesis: genesis.Point, Tip: fragment(ours).Tip})
		if err != nil {
			return err
		}
		errs := make(chan error, 10)
		mx := muxer.New(b)
		mx.SetDiffusionMode(muxer.DiffusionModeInitiatorAndResponder)
		them(protocol.ProtocolOptions{Muxer: mx, ConnectionId: connection.ConnectionId{LocalAddr: b.LocalAddr(), RemoteAddr: b.RemoteAddr()}, Mode: protocol.ProtocolModeNodeToNode, ErrorChan: errs})
		mine(ctx, s, m)
		m.Start()
		mx.Start()
		err = watch(ctx)
		select {
		case e := <-errs:
			err = errors.Join(err, fmt.Errorf("gouroboros: %w", e))
		default:
		}
		cancel(errEnough)
		mx.Stop()
		for range mx.ErrorChan() { // closed once its tasks have ended
		}
		_ = a.Close()
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
