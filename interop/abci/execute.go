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
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// prunesMax bounds the old blocks that are deleted with each new one.
const prunesMax = 16

// adapter is the host's application: a consensus.App, host.Speculator, host.Archive, host.RequestPool and
// host.Persistent. The ABCI application has caught up with the block store before the host starts.
type adapter struct {
	*Node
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
	s := a.state.Load(ctx)
	if d.Height == s.Decision { // a crash came before the host had noted it
		return s.outcome(), nil
	}
	if d.Height != s.Decision+1 {
		return consensus.Outcome{}, fmt.Errorf("abci: got decision %d, but the block store is at %d", d.Height, s.Decision)
	}
	if err := a.dropReported(ctx, s, d.Faulty); err != nil {
		return consensus.Outcome{}, err
	}
	a.turnEnds = time.Time{}
	s, w := s.afterDecision(d), a.blocks.writer()
	w.put(ctx, keyOf(payloadKeys, d.Height), d.Payload)
	b, filler := a.nextBlock(s, d.Payload)
	if errors.Is(filler, errOtherResults) {
		return consensus.Outcome{}, fmt.Errorf("%w: %w; fix the application and roll it back", host.ErrDiverged, filler)
	}
	if filler != nil { // or an invalid block, which all nodes skip alike
		w.put(ctx, []byte(tipKey), encode(s))
		set(ctx, a.state, s)
		return s.outcome(), w.flush(env.WithoutCancel(ctx), store.Queued)
	}
	a.findDoubleHeaders(ctx, s.votesIn(b))
	if err := a.noteOmissions(ctx, s, b); err != nil {
		return consensus.Outcome{}, err
	}
	if err := a.execute(ctx, w, s, b); err != nil {
		return consensus.Outcome{}, fmt.Errorf("block %d: %w", b.Height, err)
	}
	if err := a.dropAccusations(ctx); err != nil {
		return consensus.Outcome{}, err
	}
	set(ctx, a.committedAt, env.Now(ctx))
	return a.state.Load(ctx).outcome(), nil
}

func (n *Node) execute(ctx context.Context, w *writer, s state, b block) error {
	own, err := n.castVote(ctx, w, s, b)
	if err != nil {
		return err
	}
	given, err := n.verifyExtensions(ctx, s, b)
	if err != nil {
		return err
	}
	ctx = env.WithoutCancel(ctx) // do not stop between FinalizeBlock and Commit
	set(ctx, n.verdicts, given)
	n.executing.Store(ctx, b.Height)
	r, next, err := n.finalize(ctx, w, s, b)
	if err == nil {
		err = n.sendResult(ctx, own, next) // it travels during Commit
	}
	if err != nil {
		return err
	}
	w.putResults(ctx, b, *r, n.config.Report)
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
	err = n.pool.update(ctx, b.Txs, func() (err error) {
		if retainHeight, err = n.commit(ctx); err == nil {
			set(ctx, n.state, next)
		}
		return err
	})
	if err != nil {
		return err
	}
	n.config.Committed(n.statusOf(next))
	return n.prune(ctx, next, retainHeight)
}

// finalize executes a block. The caller must flush w before it commits.
//
// Some applications, such as CometBFT's kvstore, report a block in Info before its Commit. After a
// crash their height does not tell whether Commit has arrived, so the store notes that it is due.
func (n *Node) finalize(ctx context.Context, w *writer, s state, b block) (*pb.FinalizeBlockResponse, state, error) {
	r, err := n.app.FinalizeBlock(n.reportable(s).finalizeRequest(b))
	if err != nil {
		return nil, s, err
	}
	if n.reportsEarly == nil {
		info, err := n.app.Info()
		if err != nil {
			return nil, s, err
		}
		n.reportsEarly = new(info.LastBlockHeight == b.Height)
	}
	if *n.reportsEarly {
		w.put(ctx, []byte(commitKey), encode(true))
	}
	if skipped := len(r.ValidatorUpdates) - len(s.votingUpdates(r)); skipped > 0 {
		n.config.Report(fmt.Errorf("abci: skipping %d validator updates of block %d, whose keys are not Ed25519", skipped, b.Height))
	}
	next, err := s.afterBlock(b, r)
	return r, next, err
}

func (n *Node) commit(ctx context.Context) (retainHeight int64, _ error) {
	r, err := n.app.Commit()
	if err != nil {
		return 0, err
	}
	w := n.blocks.writer()
	w.batch.Delete([]byte(inDoubtKey))
	if n.reportsEarly == nil || *n.reportsEarly {
		w.put(ctx, []byte(commitKey), encode(false))
	} else {
		w.batch.Delete([]byte(commitKey))
	}
	if retainHeight = r.RetainHeight; retainHeight > 0 {
		w.put(ctx, []byte(retainKey), encode(retainHeight))
	} else if retainHeight, err = load[int64](n.blocks, []byte(retainKey)); err != nil && !errors.Is(err, store.ErrNotFound) {
		return 0, err
	}
	return retainHeight, w.flush(ctx, store.Queued)
}

// prune deletes blocks that neither the host nor the application needs.
func (n *Node) prune(ctx context.Context, tip state, retainHeight int64) error {
	for i := 0; i < prunesMax && n.config.Retain > 0; i++ {
		oldest, err := n.blocks.firstStates(n.prunedBelow.Load(ctx))
		if err != nil || len(oldest) < 2 {
			return err
		}
		if next := oldest[1]; tip.Decision-next.Decision <= uint64(n.config.Retain) || retainHeight > 0 && next.Height >= retainHeight {
			return nil
		}
		set(ctx, n.prunedBelow, oldest[1].Height)
		if err := n.blocks.deleteBlock(ctx, oldest[0], oldest[1]); err != nil {
			return err
		}
		if err := n.pruneDates(ctx, oldest[1]); err != nil {
			return err
		}
	}
	return nil
}

func (a *adapter) AppliedHeight(ctx context.Context) (uint64, error) {
	return a.state.Load(ctx).Decision, nil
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
	s := a.state.Load(ctx)
	return consensus.Snapshot{Height: s.Decision, State: s.outcome().State}, nil
}

// Restore is called only if the store has lost writes.
func (a *adapter) Restore(ctx context.Context, s consensus.Snapshot) error {
	return fmt.Errorf("abci: the store is damaged: its blocks end at decision %d, before %d", a.state.Load(ctx).Decision, s.Height)
}
