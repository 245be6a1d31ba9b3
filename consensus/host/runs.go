package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockrun"
)

// decisionRun is consecutive decisions that a replica which is behind gives its chain in one job.
//
// The replica advances only after the chain has taken the blocks, and the application is busy until
// then. So nothing is recorded, pruned, snapshotted or voted for on top of a block that is only queued.
// The decisions are stored before their blocks, so a restart finishes the run without a peer.
//
// A run reports no fault. It ends before any decision that is not ordinary, which then comes first and
// takes the path of a single decision.
type decisionRun struct {
	family *family
	app    *application
	log    *decisions.Log // only for Append
	verify consensus.Verifier

	tip       decisions.Tip // before the run
	digests   decisions.Digests
	decisions []*decisions.Decision // only the first is verified and stored already
	checks    signatureChecks
}

// signatureChecks counts what a job adds to Stats.Batches and Stats.Verified.
type signatureChecks struct{ batches, signatures uint64 }

// appliedDecision is a decision of a run, and the tip after it.
type appliedDecision struct {
	decision *decisions.Decision
	after    decisions.Tip
}

// planRun returns the run that begins with the next decision, or nil if no other one can follow that.
func (h *runner) planRun(first *decisions.Decision) *decisionRun {
	tip := h.log.Tip()
	if h.app.runs == nil || len(h.decider.following) == 0 || first.Epoch != tip.Epoch {
		return nil
	}
	run, last := []*decisions.Decision{first}, h.lastOfRun(first.Height)
	for i, raw := range h.decider.following {
		height := first.Height + uint64(i) + 1
		if height > last {
			break
		}
		d, err := h.family.decodeDecision(raw)
		if err != nil || d.Height != height || d.Epoch != tip.Epoch {
			break
		}
		// These two may stop the replica, which must happen before the decision is stored.
		if h.decider.contradictsRules(d) != nil || h.decider.hasForgottenVote(d) {
			break
		}
		d.Learned = true
		run = append(run, d)
	}
	if len(run) == 1 {
		return nil
	}
	digests := h.log.Digests()
	digests.List = slices.Clone(digests.List) // the job appends to it
	return &decisionRun{
		family: h.family, app: h.app, log: h.log, verify: h.report.config.Verify, tip: tip, digests: digests, decisions: run,
	}
}

// lastOfRun returns the greatest height at which a run from first may end.
func (h *runner) lastOfRun(first uint64) uint64 {
	// A shared snapshot needs the application's state at a multiple of the interval.
	every := h.snapshots.saver.every
	last := min(first+uint64(h.app.runs.RunMax())-1, (first+every-1)/every*every)
	if first < h.guard.voteFrom { // the table ends where the member begins to vote
		last = min(last, h.guard.voteFrom-1)
	}
	return last
}

// apply is the job. It returns the decisions whose blocks the chain has taken, which may be none. A nil
// run applies none.
func (r *decisionRun) apply(ctx context.Context) ([]appliedDecision, error) {
	if r == nil {
		return nil, nil
	}
	blocks, applied, err := r.makeBlocks(ctx, r.proved())
	if err != nil || len(blocks) == 0 {
		return nil, err
	}
	for _, a := range applied[1:] {
		if err := r.log.Append(ctx, a.decision); err != nil {
			return nil, err
		}
	}
	taken, err := r.app.runs.ApplyRun(ctx, blocks)
	return applied[:taken], err
}

// proved returns the decisions up to the first whose certificate fails. It verifies the signatures of
// many certificates together, which is cheaper and uses all cores.
func (r *decisionRun) proved() []*decisions.Decision {
	var claims []consensus.Claim
	var owners []int // the index of each claim's decision
	end := 1
	collect := func(batch []consensus.Claim) []int {
		claims = append(claims, batch...)
		owners = append(owners, slices.Repeat([]int{end}, len(batch))...)
		return nil
	}
	for end < len(r.decisions) && r.family.verifyDecision(validatorsOf(r.tip), r.decisions[end], collect) == nil {
		end++
	}
	for at := 0; at < len(claims); at += certificateBatch { // a forgery wastes one batch at most
		batch := claims[at:min(at+certificateBatch, len(claims))]
		r.checks.batches++
		r.checks.signatures += uint64(len(batch))
		if bad := r.verify(batch); len(bad) > 0 {
			return r.decisions[:owners[at+slices.Min(bad)]]
		}
	}
	return r.decisions[:end]
}

// makeBlocks returns the blocks of proved decisions, as far as those fit and are ordinary.
func (r *decisionRun) makeBlocks(ctx context.Context, proved []*decisions.Decision) (blocks []chain.Block, applied []appliedDecision, _ error) {
	tip, digests, began := r.tip, r.digests, env.Now(ctx)
	for _, d := range proved {
		height, parent := r.positionAfter(tip)
		if checkBodies(d, height, parent, digests) != nil || env.Since(ctx, began) > blockrun.TimeMax {
			break
		}
		faulty := r.family.faulty(tip, d, r.verify)
		decided, err := r.app.decided(ctx, d, faulty)
		if err != nil {
			return nil, nil, err
		}
		b, state, err := r.app.runs.BlockInRun(ctx, blocks, decided)
		if err != nil {
			return nil, nil, err
		}
		if state == nil {
			break
		}
		tip = tip.After(d, faulty, state, nil)
		digests = digests.Then(tip)
		blocks, applied = append(blocks, b), append(applied, appliedDecision{d, tip})
	}
	return blocks, applied, nil
}

// positionAfter returns the height and the parent that the bodies of the decision after a tip must have.
func (r *decisionRun) positionAfter(tip decisions.Tip) (uint64, chain.Hash) {
	if r.family.shape.layout() == bodies.Unordered {
		return 0, chain.Hash{}
	}
	return tip.Height + 1, tip.Value
}

// advanceRun moves on from each decision that a run has applied. No decision but the last ends the table.
func (h *runner) advanceRun(ctx context.Context, applied []appliedDecision, checks signatureChecks) error {
	h.report.Stats.Batches += checks.batches
	h.report.Stats.Verified += checks.signatures
	for i, a := range applied {
		if i > 0 { // planApply has done this for the first
			h.decider.next = a.decision
			if err := h.decider.checkFit(a.decision); err != nil { // the rules may have decided meanwhile
				return err
			}
			h.evidence.decided(ctx, a.decision)
		}
		if err := h.advance(ctx, a.decision, a.after); err != nil {
			return err
		}
	}
	return nil
}
