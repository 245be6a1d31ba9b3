package history

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/thin"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// retryPause is the time after a failure until the next attempt.
const retryPause = 2 * time.Second

// Chain is the part of a *chainsel.Chain that the index reads.
type Chain interface {
	Base(tx *stm.Tx) chain.Tip
	At(ctx context.Context, number chain.BlockNo) (*chain.Header, error)
	Block(ctx context.Context, at chain.Point) (chain.Block, error)
}

// Entry is a transaction, or one event of a block itself.
type Entry struct {
	Tx           chain.Hash // zero for an event of a block
	Action, From string
	Receipt      api.Result
	Parties      []string // further values that find the entry
}

// Config names the chain to index. All fields are required.
type Config struct {
	Store     store.Store // also holds the chain
	Genesis   chain.Genesis
	Chain     Chain
	Finalized func(*stm.Tx) chain.Tip
	Logger    *slog.Logger

	// Entries returns the entries of a block in order. They must be the same on all nodes.
	Entries func(chain.Block) ([]Entry, error)
	// Canonical returns the one form of a value that has several, as an address does. It returns an error
	// for a value that is meant as an address, but is none.
	Canonical func(value string) (string, error)
}

// Index is the history of one node. Make it with [New].
type Index struct {
	cfg     Config
	genesis cursor
	view    thin.Var[view]
}

// view is what readers may rely on. Blocks enter it after they are written, and leave it before they are deleted.
type view struct {
	span
	removals uint64 // rises when blocks leave
	closed   string // why nothing can be read, or ""
}

// New returns an index that answers once [Index.Run] has begun.
func New(cfg Config) *Index {
	x := &Index{cfg: cfg, view: stm.NewVar(view{closed: "the history is starting"}).Label("history")}
	x.genesis = x.endOf(cfg.Genesis.Tip())
	return x
}

// errOvertaken says that pruning or a state sync has taken away the next block.
var errOvertaken = errors.New("the history is starting again at the node's oldest block")

// Run keeps the index up to date, and returns only when ctx ends. Even a panic of the ledger while it
// describes a block must not end the node.
func (x *Index) Run(ctx context.Context) error {
	for reported := ""; ; {
		err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("follow", func(ctx context.Context) error { return x.follow(ctx, s) })
			return nil
		})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if errors.Is(err, errOvertaken) {
			x.close(ctx, errOvertaken.Error())
			continue
		}
		reason := fmt.Sprintf("the history has stopped after block %d: %.500v", x.view.Load(ctx).Tip.BlockNo, err)
		x.close(ctx, reason)
		if reason != reported {
			x.cfg.Logger.WarnContext(ctx, "/history is unavailable, and the node tries again", "reason", reason)
			reported = reason
		}
		if err := env.Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
}

func (x *Index) close(ctx context.Context, reason string) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		v := x.view.Get(tx)
		x.view.Set(tx, view{v.span, v.removals + 1, reason})
	})
}

// publish lets readers use a span.
func (x *Index) publish(ctx context.Context, s span) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		v := x.view.Get(tx)
		if s.Since != v.Since {
			v.removals++
		}
		x.view.Set(tx, view{span: s, removals: v.removals})
	})
}

// follow indexes each final block. Pruning and repairs have their own task in s, so that they delay no new block.
func (x *Index) follow(ctx context.Context, s *registry.Scope) error {
	indexed, unrepaired, err := x.resume(ctx)
	if err != nil {
		return err
	}
	x.publish(ctx, indexed)
	s.Go("maintain", func(ctx context.Context) error { return x.maintain(ctx, unrepaired) })
	for {
		base, err := stm.Query(ctx, func(tx *stm.Tx) chain.BlockNo {
			base := x.cfg.Chain.Base(tx).BlockNo
			tx.Check(base > indexed.Since || x.cfg.Finalized(tx).BlockNo > indexed.Tip.BlockNo)
			return base
		})
		switch {
		case err != nil:
		case base > indexed.Tip.BlockNo:
			err = errOvertaken
		case base > indexed.Since:
			indexed.Since = base
			err = x.save(ctx, new(store.Batch), indexed)
		default:
			indexed, err = x.addNext(ctx, indexed)
		}
		if err != nil {
			return err
		}
		x.publish(ctx, indexed)
	}
}

// addNext indexes the block after a span, and returns the longer span.
func (x *Index) addNext(ctx context.Context, s span) (span, error) {
	header, err := x.cfg.Chain.At(ctx, s.Tip.BlockNo+1)
	var block chain.Block
	if err == nil {
		block, err = x.cfg.Chain.Block(ctx, header.Point())
	}
	if errors.Is(err, chainsel.ErrNotFound) && x.awaitBaseAbove(ctx, s.Tip.BlockNo) {
		return s, errOvertaken
	}
	if err != nil {
		return s, err
	}
	if header.Prev() != s.Tip.Point.Hash {
		return s, fmt.Errorf("final block %d follows %v instead of %v", header.BlockNo(), header.Prev(), s.Tip)
	}
	entries, err := x.cfg.Entries(block)
	if err != nil {
		return s, err
	}
	s.Tip = header.Tip()
	return s, x.write(ctx, s, entries)
}

// awaitBaseAbove reports whether a missing block has been pruned. Its reads fail a little before the base moves.
func (x *Index) awaitBaseAbove(ctx context.Context, height chain.BlockNo) bool {
	ctx, cancel := env.WithTimeout(ctx, retryPause)
	defer cancel()
	return stm.Await(ctx, func(tx *stm.Tx) bool { return x.cfg.Chain.Base(tx).BlockNo > height }) == nil
}

// resume returns the part of the stored index that is final on the node's chain, and deletes all later
// blocks. A crash can leave a part of a block there, and a rollback blocks of another chain.
// It also returns the height up to which that part needs [Index.repair].
func (x *Index) resume(ctx context.Context) (_ span, unrepaired chain.BlockNo, _ error) {
	raw, err := x.getOrNil([]byte(spanKey))
	if err != nil {
		return span{}, 0, err
	}
	var stored span
	if chain.Unmarshal(raw, &stored) != nil { // there is none, or the index must be built again
		stored = span{}
	}
	base := stm.Peek(ctx, x.cfg.Chain.Base)
	stored.Since = max(stored.Since, base.BlockNo)
	kept := span{Since: base.BlockNo, Tip: base}
	tip, found, err := x.lastOnChain(ctx, stored)
	if err != nil {
		return span{}, 0, err
	}
	if found {
		kept = span{Since: stored.Since, Tip: tip}
	}
	if unrepaired, err = x.loadUnrepaired(raw); err != nil {
		return span{}, 0, err
	}
	unrepaired = min(unrepaired, kept.Tip.BlockNo)
	batch := new(store.Batch)
	putUnrepaired(batch, unrepaired)
	if err := x.save(ctx, batch, kept); err != nil {
		return span{}, 0, err
	}
	return kept, unrepaired, x.deleteBlocks(ctx, kept.Tip.BlockNo+1, math.MaxUint64)
}

// lastOnChain returns a late block of a stored span that is final on the node's chain. It looks beyond
// the span's tip, because a crash that costs the chain its last blocks should not cost the whole index.
func (x *Index) lastOnChain(ctx context.Context, s span) (_ chain.Tip, found bool, _ error) {
	final := stm.Peek(ctx, x.cfg.Finalized).BlockNo
	last := cursor{place: place{height: s.Tip.BlockNo}, block: shortHash(s.Tip.Point.Hash)}
	if last.height > final {
		newest, err := x.newestBlock(word{}.term(), s.Since, final)
		if err != nil || len(newest.numbers) == 0 {
			return chain.Tip{}, false, err
		}
		item, err := x.loadItem(place{newest.height, newest.numbers[0]})
		if err != nil {
			return chain.Tip{}, false, nil // building the index again repairs that
		}
		last = item.at
	}
	if last.height <= s.Since {
		return chain.Tip{}, false, nil
	}
	header, err := x.cfg.Chain.At(ctx, last.height)
	if err != nil {
		return chain.Tip{}, false, err
	}
	return header.Tip(), shortHash(header.Hash()) == last.block, nil
}
