package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// adopt turns the checkpoint's consensus state into one that the validator can continue from.
func (c Config) adopt(ctx context.Context, st store.Store) error {
	stored, err := c.consensusOf(st)
	if err != nil {
		return err
	}
	// A follower's copy needs a change only if all members restart. They then forget their undecided
	// votes, and would stop if it showed them one (TestFollowerForgetsTheUndecidedVotesOfABackup).
	if c.Follower && !c.Unsafe {
		return nil
	}
	e, err := c.engineOf(stored)
	if err != nil {
		return err
	}
	if c.Follower {
		e = engine{protocol: e.protocol} // it signs nothing, so it skips no slots and needs no key
	}
	if e.genesisOnly && !c.inGenesis() {
		return fmt.Errorf("recovery: Config.Key %v is not in the genesis", c.Key.Public())
	}
	if e.producer != nil { // it may have signed in any slot until it stopped
		err = e.producer(ctx, st, c.Key.Public(), c.Genesis.SlotAt(c.latestClock()))
	}
	var era uint64
	if err == nil && e.protocol != nil {
		era, err = c.chooseEra(ctx, st, e.protocol)
	}
	if err == nil && e.protocol != nil {
		err = c.adoptVotes(ctx, st, e.protocol, era)
	}
	// Only a restart of all members begins another history, whose nodes must stay apart from the old
	// one's. The origin names the era and the final block that adoptVotes has left.
	if err == nil && era > 0 {
		err = c.saveOrigin(ctx, st, e.protocol, era)
	}
	if errors.Is(err, host.ErrNeedsRestart) {
		return fmt.Errorf("%w; stop all members and restore each from the same checkpoint with Config.Unsafe: %w",
			errNoWay(stored), err)
	}
	return err
}

// adoptVotes lets a protocol of the host recover, and checks that the chain is recent enough for its shape.
func (c Config) adoptVotes(ctx context.Context, st store.Store, p host.Protocol, era uint64) error {
	_, traits := p.Describe()
	// The age of a log matters only if the member continues from it. Without a hook, host.Recover deletes
	// the log or refuses, and a key outside the genesis has never voted in one.
	dropsLog := traits.Log && (!traits.Recovers || !c.inGenesis())
	if !dropsLog {
		if err := c.checkAge(st, env.Now(ctx)); err != nil {
			return err
		}
	}
	ends, _, err := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}.Ends()
	if err != nil {
		return err
	}
	member := c.recoverConfig(st, ends.Tip)
	if !traits.Log { // the host refuses an era that the protocol does not sign
		member.Era = era
	}
	final, err := host.Recover(ctx, p, member)
	if err != nil || traits.Log { // a log continues with the term and the vote of the checkpoint's member
		return err
	}
	forks, err := c.holdsUndecided(st, traits)
	if err != nil {
		return err
	}
	var voteFrom uint64 // 0 lifts any abstention that the checkpoint holds
	switch {
	case traits.Gadget: // one round finalizes up to BranchMax blocks
		voteFrom, err = c.checkFinalAge(st, ends, final, host.BranchMax)
	case traits.Forks: // it resumes in the slot of the last final block, however new the tip is
		voteFrom, err = c.checkFinalAge(st, ends, final, 0)
		if err == nil && !forks { // the node would take each block for final
			err = c.dropUndecided(ctx, st, final)
		}
	default:
		if uint64(ends.Tip.BlockNo) > final+1 { // checkAge has judged a block of a run, which is about to be dropped
			_, err = c.checkFinalAge(st, ends, final, 0)
		}
		if err == nil {
			err = c.dropUndecided(ctx, st, final)
		}
		if traits.Merges && !c.Unsafe { // if all members of a DAG were silent, no decision would come
			voteFrom = final + dagMargin + 1
		}
	}
	if err != nil {
		return err
	}
	return host.Abstain(ctx, p, st, member.Self, voteFrom)
}

// recoverConfig describes the validator to host.Recover, except for the era. tip is the checkpoint's.
func (c Config) recoverConfig(st store.Store, tip chain.Tip) host.RecoverConfig {
	public := c.self()
	lastSigned := max(c.Genesis.SlotAt(c.latestClock()), tip.Point.Slot)
	member := host.RecoverConfig{Store: st, Self: consensus.ID(public[:]), Restart: c.Unsafe, Slot: uint64(lastSigned)}
	for _, key := range c.Genesis.Keys {
		member.Members = append(member.Members, consensus.ID(key))
	}
	return member
}

// dagMargin is the number of decisions for which the validator of a DAG stays silent. It may have signed
// a few rounds beyond the last decision, and peers relay an unordered vertex for up to 16 more.
// Under rule version 1 it is 8 more of each, and a decision spans at least two rounds.
const dagMargin = 32

// checkAge looks at the tip's parent, because a consensus engine may record a block only after the
// chain has it.
func (c Config) checkAge(st store.Store, now time.Time) error {
	if c.Unsafe {
		return nil
	}
	stored := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}
	ends, _, err := stored.Ends()
	if err != nil {
		return err
	}
	present := c
	present.Stopped = now
	if ends.Tip.Point.Slot >= present.SafeSlot() { // its slots then say nothing of its age
		return fmt.Errorf("recovery: the checkpoint's last block is %v ahead of this clock, but the clock skew allowed for is %v",
			c.Genesis.SlotStart(ends.Tip.Point.Slot).Sub(now).Round(time.Second), present.latestClock().Sub(now))
	}
	if ends.Tip.BlockNo >= 2 {
		parent, err := stored.Header(ends.Tip.BlockNo - 1)
		if err != nil || parent.Slot() >= c.SafeSlot() {
			return err
		}
	}
	return fmt.Errorf("%w: it ends at slot %d, want two blocks from slot %d (%s) on", ErrTooOld,
		ends.Tip.Point.Slot, c.SafeSlot(), c.Genesis.SlotStart(c.SafeSlot()).UTC().Format(time.RFC3339))
}

// checkFinalAge is for a validator that resumes in the round or slot of the last final block. A round
// finalizes at most depth blocks more, so it began after the validator stopped if the block so far
// below was made after then. If that block is pruned, the oldest one counts instead, and the result is
// the height from which the validator may vote.
func (c Config) checkFinalAge(st store.Store, ends disk.Ends, final, depth uint64) (voteFrom uint64, _ error) {
	if c.Unsafe {
		return 0, nil
	}
	if first := max(uint64(ends.Base), final-min(final, depth)); first > 0 && first <= final {
		h, err := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}.Header(chain.BlockNo(first))
		if err != nil || h.Slot() >= c.SafeSlot() {
			return first + depth + 1, err
		}
	}
	return 0, fmt.Errorf("%w: block %d is its last final one, want %d stored final blocks from slot %d on", ErrTooOld, final, depth+1, c.SafeSlot())
}

// dropUndecided ends the chain at a height. A checkpoint that was taken while decisions were being
// applied has their blocks already.
func (c Config) dropUndecided(ctx context.Context, st store.Store, height uint64) error {
	stored, decided := disk.Chain{Store: st, Genesis: c.Genesis.Hash()}, chain.BlockNo(height)
	ends, _, err := stored.Ends()
	if err != nil || ends.Tip.BlockNo <= decided {
		return err
	}
	tip := c.Genesis.Tip()
	if decided > 0 {
		header, err := stored.Header(decided)
		if err != nil {
			return err
		}
		tip = header.Tip()
	}
	b := stored.Move(decided, ends.Tip.BlockNo, nil, 0)
	stored.End(b, disk.Ends{Base: ends.Base, Anchor: min(ends.Anchor, decided), Tip: tip})
	_, err = st.Apply(ctx, b, store.Queued) // durable with the removal of the mark
	return err
}
