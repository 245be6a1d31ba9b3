package recovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// ErrTooOld says that a checkpoint may predate the validator's last vote.
var ErrTooOld = errors.New("recovery: the checkpoint may be older than the validator's last vote")

// Config describes a validator that rejoins. Genesis, Key and Stopped have no default.
type Config struct {
	Genesis chain.Genesis
	Key     sign.PrivateKey

	// Protocol is required for an engine of package hosted other than Tendermint and Raft, and for a
	// Key that is not in the genesis. Praos needs none.
	Protocol host.Protocol

	// Stopped is a time since which no process has run with Key. A later time is always safe.
	Stopped time.Time
	// ClockSkew is how far any member's clock may be, or have been, ahead of the clock that gave
	// Stopped. The default is 5s.
	ClockSkew time.Duration
	// GuardFile is the path given to [OpenGuard], if the node has a guard.
	GuardFile string

	// Unsafe accepts a checkpoint of any age. The validator may then vote twice, and blocks decided
	// since the checkpoint may be decided again differently. Use it only to restart a network whose
	// members are ALL stopped, each from the same checkpoint. Zab and KRaft have no other way back.
	Unsafe bool
}

func (c Config) latestClock() time.Time { return c.Stopped.Add(cmp.Or(c.ClockSkew, 5*time.Second)) }

// SafeSlot returns the first slot whose block cannot have been accepted before the validator
// stopped. For Raft and Tendermint, [Rejoin] needs a checkpoint with two blocks from that slot on.
// With a finality gadget it needs more than host.BranchMax final ones, and with Gasper one.
func (c Config) SafeSlot() chain.Slot {
	at := c.latestClock()
	return 1 + max(c.Genesis.SlotAt(at)+leaderschedule.AheadMax, c.Genesis.SlotAt(at.Add(leaderschedule.AheadMin)))
}

// bft returns the name of Protocol, or "" unless it decides one block at a time by signed votes.
func (c Config) bft() string {
	if c.Protocol == nil {
		return ""
	}
	name, traits := c.Protocol.Describe()
	if traits.Log || traits.Forks || traits.Merges {
		return ""
	}
	return name
}

// member validates c and returns the key's position in the genesis.
func (c Config) member(st store.Store) (int, error) {
	switch {
	case c.Key.IsZero():
		return 0, errors.New("recovery: Config.Key is missing")
	case c.Stopped.IsZero():
		return 0, errors.New("recovery: Config.Stopped is missing")
	case c.ClockSkew < 0:
		return 0, fmt.Errorf("recovery: Config.ClockSkew is %v, want 0 or more", c.ClockSkew)
	}
	public := c.Key.Public()
	i := slices.IndexFunc(c.Genesis.Keys, func(k []byte) bool { return bytes.Equal(k, public[:]) })
	stored, _ := node.StoredConsensus(st, c.Genesis) // adopt reports the error
	if i < 0 && c.bft() == "" && !praos.IsName(stored) && !isBABE(stored) && c.producerOf(stored) == "" && !c.votesInSlots(stored) && !c.isLog(stored) {
		return 0, fmt.Errorf("recovery: Config.Key %v is not in the genesis", public)
	}
	return i, c.Genesis.Validate()
}

// Rejoin makes a store that [store.Restore] has filled safe for the validator to sign with, and
// removes its mark. After an error or a crash the mark stays, and both calls may be repeated.
// Errors include [ErrTooOld], and [node.ErrIdentity] for a checkpoint of another network.
func Rejoin(ctx context.Context, st store.Store, c Config) error {
	self, err := c.member(st)
	if err != nil {
		return err
	}
	if err := store.CheckRestored(st); !errors.Is(err, store.ErrRestored) {
		return cmp.Or(err, errors.New("recovery: the store is not freshly restored from a checkpoint"))
	}
	if err := c.adopt(ctx, st, self); err != nil {
		return err
	}
	if err := node.RenewStore(ctx, st, uint64(max(1, env.Now(ctx).UnixMilli()))); err != nil {
		return err
	}
	if c.GuardFile != "" {
		g, inFile, err := readGuard(c.GuardFile, st, c.Key.Public())
		if err != nil {
			return err
		}
		g.generation = max(g.generation, inFile) + 1000*lagMax // crashes may have left the old store ahead of the file
		if err := g.advance(ctx); err != nil {
			return err
		}
	}
	return store.AcceptRestored(ctx, st)
}

// adopt turns the checkpoint's consensus state into one that the validator can continue from.
func (c Config) adopt(ctx context.Context, st store.Store, self int) error {
	protocol, err := node.StoredConsensus(st, c.Genesis)
	if err != nil {
		return err
	}
	if name := c.bft(); name != "" && name != protocol {
		return &node.IdentityError{Field: "consensus", Ours: name, Stored: protocol}
	}
	producer := c.producerOf(protocol)
	if skipped, err := c.skipSlots(ctx, st, cmp.Or(producer, protocol), self >= 0); skipped {
		if err != nil || producer == "" {
			return err
		}
		return c.reopenRounds(ctx, st, host.BranchMax)
	}
	if c.votesInSlots(protocol) {
		return c.reopenRounds(ctx, st, 0)
	}
	if c.isLog(protocol) && (self < 0 || protocol != "raft") {
		return c.forgetLog(ctx, st, protocol, self >= 0)
	}
	switch protocol {
	case "raft":
		if err := c.checkAge(st, env.Now(ctx)); err != nil {
			return err
		}
		return rule.Reassign(ctx, st, "raft", rule.Peer(self))
	case cmp.Or(c.bft(), "tendermint"):
		if err := c.checkAge(st, env.Now(ctx)); err != nil {
			return err
		}
		return c.reopenHeight(ctx, st)
	}
	return fmt.Errorf("recovery: no safe way to rejoin is known for the consensus protocol %q", protocol)
}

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
	if present.Stopped = now; ends.Tip.Point.Slot >= present.SafeSlot() { // its slots then say nothing of its age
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

// reopenHeight discards the undecided heights. A checkpoint that was taken while a decision was
// being applied has that height's block in its chain already, so the block goes too.
func (c Config) reopenHeight(ctx context.Context, st store.Store) error {
	var p host.Protocol = tendermint.Protocol()
	if c.bft() != "" {
		p = c.Protocol
	}
	height, err := host.ForgetUndecided(ctx, p, st)
	if err != nil {
		return err
	}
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
