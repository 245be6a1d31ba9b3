package relay_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// hostState is what changes about a host during a run.
type hostState struct {
	store *store.Memory
	chain *chainsel.Chain[int]
	task  *registry.Task[error]

	up, parted bool
	vanished   bool          // it has lost power
	joined     time.Time     // the largest group
	lagged     time.Duration // while the network was calm
}

// boot starts a node from modules on a host's store, or on an empty one.
func (w *honestWorld) boot(h *host) {
	if h.store == nil {
		h.store = store.NewMemory()
	}
	opened := stm.NewVar(false)
	run := func(ctx context.Context, s *registry.Scope) error {
		h.chain = must(chainsel.Open(ctx, s, w.chainConfig(h)))
		blocks := relay.New(s, h.chain, relay.Config{})
		network := must(w.net.Join(ctx, h.id, simnet.NodeConfig{BytesPerSecond: h.bytesPerSecond}))
		defer network.Leave()
		if h.leads() {
			s.Go("forge", func(ctx context.Context) error { return w.forge(ctx, h, blocks) })
		}
		opened.Store(ctx, true)
		return mesh.Run(ctx, mesh.Config{
			Network: network, Sessions: blocks.Sessions, Dial: h.dial,
			Tracer: func(ctx context.Context, f mesh.Failed) { w.checkFailure(ctx, h, f) },
		})
	}
	h.task = registry.Fork(w.scope, string(h.id), func(ctx context.Context) (error, error) { return registry.Run(ctx, run), nil })
	must(0, stm.Await(w.ctx, opened.Get))
	h.up = true
	w.calmFrom = env.Now(w.ctx).Add(catchUpTime)
}

func (w *honestWorld) chainConfig(h *host) chainsel.Config[int] {
	config := chainsel.Config[int]{
		K: w.k, Ledger: new(member), Store: h.store,
		CompareHeaders: func(a, b *chain.Header) int { return bytes.Compare(a.Proof(), b.Proof()) },
		QueueMax:       h.queueMax, VolatileMax: h.volatileMax, VolatileBytesMax: h.volatileBytesMax,
	}
	if h.retain > 0 {
		config.Retain, config.SnapshotEvery = h.retain, 8
		config.Encode = func(int) iter.Seq[[]byte] { return slices.Values([][]byte{{0}}) }
		config.Decode = func(io.Reader, chain.Block) (int, error) { return 0, nil }
	}
	return config
}

// kill ends a node wherever it is. Its store keeps what was durable.
func (w *honestWorld) kill(h *host) {
	w.finals = append(w.finals, w.selection(h).Anchor())
	h.task.Cancel(context.Canceled)
	_, _ = h.task.Wait(w.ctx) // it reports the cancellation
	h.store, h.up, h.joined = h.store.Reopen(), false, time.Time{}
}

// checkFailure objects if a node blames a peer or refuses its chain. But a peer that has lost power does time
// out, and one that returns on a losing fork is out of reach until it has switched.
func (w *honestWorld) checkFailure(ctx context.Context, h *host, f mesh.Failed) {
	violation, violated := errors.AsType[*p2p.Violation](f.Err)
	hasVanished := slices.ContainsFunc(w.hosts, func(peer *host) bool { return peer.id == f.Peer && peer.vanished })
	blames := violated && !(violation.Kind == p2p.Timeout && hasVanished)
	staysApart := errors.As(f.Err, new(*chainsync.DeepForkError)) && env.Now(ctx).After(w.calmFrom)
	refuses := errors.Is(f.Err, relay.ErrLookahead) || errors.Is(f.Err, chainsel.ErrLimit) || errors.Is(f.Err, chainsel.ErrNotFound)
	if blames || staysApart || refuses {
		w.object("refusal", "%s reports %v", h.id, f)
	}
}

// forge makes a block in each slot of a leader, unless the relay holds it back.
func (w *honestWorld) forge(ctx context.Context, h *host, blocks *relay.Relay) error {
	for slot := chain.Slot(env.Since(ctx, w.began)/w.slot) + 1; ; slot++ {
		if int(slot)%w.leaders != h.turn {
			continue
		}
		if err := env.Sleep(ctx, w.began.Add(time.Duration(slot)*w.slot).Sub(env.Now(ctx))); err != nil {
			return err
		}
		var ours chain.Fragment
		heldBack, err := stm.Query(ctx, func(tx *stm.Tx) bool {
			ours = h.chain.Selection(tx).Fragment
			return blocks.HoldsBack(tx)
		})
		if err != nil {
			return err
		}
		if heldBack {
			continue
		}
		tip := ours.Tip()
		body := make([]byte, w.body)
		fields := chain.Fields{Slot: slot, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(w.body)}
		proof := binary.BigEndian.AppendUint64(nil, weightOf(ours)+h.weight)
		header := chain.NewHeader(fields, proof)
		w.parents[header.Tip()] = tip
		if _, err := h.chain.AddBlock(ctx, chain.Block{Header: header, Body: body}); err != nil {
			return err
		}
	}
}

// weightOf returns the total weight of a selection, which is the proof of its last header.
func weightOf(f chain.Fragment) uint64 {
	if f.Len() == 0 {
		return 0
	}
	return binary.BigEndian.Uint64(f.At(f.Len() - 1).Proof())
}

func (w *honestWorld) selection(h *host) chain.Fragment {
	return must(stm.Query(w.ctx, h.chain.Selection)).Fragment
}
