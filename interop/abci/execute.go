package abci

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/socket"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// prunesMax bounds the old blocks that are deleted with each new one.
const prunesMax = 16

// adapter is the host's application: a consensus.App, host.Speculator, host.Archive, host.RequestPool and
// host.Persistent. The ABCI application has caught up with the block store before the host starts.
type adapter struct {
	config   *Config
	genesis  *genesis
	rules    *rules
	blocks   blockStore
	view     *chainView
	app      *socket.Client
	replica  *stm.Var[*host.Replica]
	pool     *mempool
	evidence *evidence
	voting   *voting
	executor *executor

	committedAt, proposedAt *stm.Var[time.Time]
	held                    map[proposalID]time.Time // until when each stale block waits; the host makes one call at a time
	contested               *stm.Var[int64]          // the height of the last stale block
	processed               []byte                   // the payload of the last Prepare, until the next Validate

	omissions *stm.Var[uint16] // a bit for each recent block: see noteOmissions
	renewals  stm.Var[uint64]  // see DropRequest
	turnEnds  time.Time        // see keepTurn; zero after each decision
	lost      lostTurns        // see passesForSignature
	early     earlyBlock       // see checkPace
}

func (a *adapter) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	s := a.view.Load(ctx)
	if d.Height == s.Decision { // a crash came before the host had noted it
		return s.outcome(), nil
	}
	if d.Height != s.Decision+1 {
		return consensus.Outcome{}, fmt.Errorf("abci: got decision %d, but the block store is at %d", d.Height, s.Decision)
	}
	if err := a.evidence.dropReported(ctx, s, d.Faulty); err != nil {
		return consensus.Outcome{}, err
	}
	a.turnEnds = time.Time{}
	s, w := s.afterDecision(d), a.blocks.writer()
	w.put(ctx, keyOf(payloadKeys, d.Height), d.Payload)
	b, filler := a.rules.nextBlock(s, d.Payload)
	if errors.Is(filler, errOtherResults) {
		return consensus.Outcome{}, fmt.Errorf("%w: %w; fix the application and roll it back", host.ErrDiverged, filler)
	}
	if filler != nil { // or an invalid block, which all nodes skip alike
		return s.outcome(), a.executor.skip(ctx, w, s)
	}
	a.voting.compareVotes(ctx, s.votesIn(b))
	if err := a.noteOmissions(ctx, s, b); err != nil {
		return consensus.Outcome{}, err
	}
	if err := a.executor.execute(ctx, w, s, b); err != nil {
		return consensus.Outcome{}, fmt.Errorf("block %d: %w", b.Height, err)
	}
	if err := a.evidence.dropAccusations(ctx); err != nil {
		return consensus.Outcome{}, err
	}
	set(ctx, a.committedAt, env.Now(ctx))
	return a.view.Load(ctx).outcome(), nil
}

// executor runs decided blocks in the application, stores their results and prunes old ones. At a start
// it brings the application to the end of the store.
type executor struct {
	config   *Config
	genesis  *genesis
	rules    *rules
	blocks   blockStore
	view     *chainView
	app      *socket.Client
	identity *storeIdentity
	pool     *mempool
	evidence *evidence
	voting   *voting
	syncer   *syncer

	reportsEarly *bool  // see finalize; nil until the first block
	appVersion   uint64 // for the first block; set before the replica runs
}

// skip stores and publishes the state after a decision without a block.
func (x *executor) skip(ctx context.Context, w *writer, s state) error {
	w.put(ctx, []byte(tipKey), encode(s))
	x.view.Publish(ctx, s)
	return w.flush(env.WithoutCancel(ctx), store.Queued)
}

// execute signs, finalizes, stores and commits the block after s.
func (x *executor) execute(ctx context.Context, w *writer, s state, b block) error {
	own, err := x.voting.castVote(ctx, w, s, b)
	if err != nil {
		return err
	}
	given, err := x.voting.verifyExtensions(ctx, s, b)
	if err != nil {
		return err
	}
	ctx = env.WithoutCancel(ctx) // do not stop between FinalizeBlock and Commit
	x.voting.keepVerdicts(ctx, given)
	x.view.SetExecuting(ctx, b.Height)
	r, next, err := x.finalize(ctx, w, s, b)
	if err == nil {
		err = x.voting.sendResult(ctx, own, next) // it travels during Commit
	}
	if err != nil {
		return err
	}
	w.putResults(ctx, b, *r, x.config.Report)
	if next.Version > 0 {
		w.put(ctx, []byte(inDoubtKey), encode(true))
	}
	if next.Version >= 2 {
		w.putDate(ctx, next.Extra.Dated)
	}
	w.putState(ctx, next)
	if err := w.flush(ctx, store.Durable); err != nil {
		return err
	}
	var retainHeight int64
	err = x.pool.update(ctx, b.Txs, func() (err error) {
		if retainHeight, err = x.commit(ctx); err == nil {
			x.view.Publish(ctx, next)
		}
		return err
	})
	if err != nil {
		return err
	}
	x.config.Committed(x.config.statusOf(next))
	return x.prune(ctx, next, retainHeight)
}

// finalize executes a block. The caller must flush w before it commits.
//
// Some applications, such as CometBFT's kvstore, report a block in Info before its Commit. After a
// crash their height does not tell whether Commit has arrived, so the store notes that it is due.
func (x *executor) finalize(ctx context.Context, w *writer, s state, b block) (*pb.FinalizeBlockResponse, state, error) {
	r, err := x.app.FinalizeBlock(x.rules.reportable(s).finalizeRequest(b))
	if err != nil {
		return nil, s, err
	}
	if x.reportsEarly == nil {
		info, err := x.app.Info()
		if err != nil {
			return nil, s, err
		}
		x.reportsEarly = new(info.LastBlockHeight == b.Height)
	}
	if *x.reportsEarly {
		w.put(ctx, []byte(commitKey), encode(true))
	}
	if skipped := len(r.ValidatorUpdates) - len(s.votingUpdates(r)); skipped > 0 {
		x.config.Report(fmt.Errorf("abci: skipping %d validator updates of block %d, whose keys are not Ed25519", skipped, b.Height))
	}
	next, err := s.afterBlock(b, r)
	return r, next, err
}

func (x *executor) commit(ctx context.Context) (retainHeight int64, _ error) {
	r, err := x.app.Commit()
	if err != nil {
		return 0, err
	}
	w := x.blocks.writer()
	w.batch.Delete([]byte(inDoubtKey))
	if x.reportsEarly == nil || *x.reportsEarly {
		w.put(ctx, []byte(commitKey), encode(false))
	} else {
		w.batch.Delete([]byte(commitKey))
	}
	if retainHeight = r.RetainHeight; retainHeight > 0 {
		w.put(ctx, []byte(retainKey), encode(retainHeight))
	} else if retainHeight, err = load[int64](x.blocks, []byte(retainKey)); err != nil && !errors.Is(err, store.ErrNotFound) {
		return 0, err
	}
	return retainHeight, w.flush(ctx, store.Queued)
}

// prune deletes blocks that neither the host nor the application needs.
func (x *executor) prune(ctx context.Context, tip state, retainHeight int64) error {
	for i := 0; i < prunesMax && x.config.Retain > 0; i++ {
		oldest, err := x.blocks.firstStates(x.view.PrunedBelow(ctx))
		if err != nil || len(oldest) < 2 {
			return err
		}
		if next := oldest[1]; tip.Decision-next.Decision <= uint64(x.config.Retain) || retainHeight > 0 && next.Height >= retainHeight {
			return nil
		}
		x.view.SetPrunedBelow(ctx, oldest[1].Height)
		if err := x.blocks.deleteBlock(ctx, oldest[0], oldest[1]); err != nil {
			return err
		}
		if err := x.evidence.pruneDates(ctx, oldest[1]); err != nil {
			return err
		}
	}
	return nil
}

func (a *adapter) AppliedHeight(ctx context.Context) (uint64, error) {
	return a.view.Load(ctx).Decision, nil
}

func (a *adapter) Payload(_ context.Context, decision uint64) ([]byte, error) {
	payload, err := a.blocks.Get(keyOf(payloadKeys, decision))
	if errors.Is(err, store.ErrNotFound) {
		return nil, nil
	}
	if payload == nil {
		payload = []byte{}
	}
	return payload, err
}

// Snapshot has no data, since the state is in the store already. It lets the host prune.
func (a *adapter) Snapshot(ctx context.Context) (consensus.Snapshot, error) {
	s := a.view.Load(ctx)
	return consensus.Snapshot{Height: s.Decision, State: s.outcome().State}, nil
}

// Restore is called only if the store has lost writes.
func (a *adapter) Restore(ctx context.Context, s consensus.Snapshot) error {
	return fmt.Errorf("abci: the store is damaged: its blocks end at decision %d, before %d", a.view.Load(ctx).Decision, s.Height)
}
