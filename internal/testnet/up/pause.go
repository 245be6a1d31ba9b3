package up

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/testnet/home"
)

const (
	// pausingSlotMax keeps the default pause within the limit of the setting, and below app.PauseWarning.
	pausingSlotMax = 10 * time.Second

	// The margin is the end of a slot, in which its empty block is made. If the leader wakes up only in
	// the next slot, the block takes that one, and the slot before it stays without a block.
	marginMin = 10 * time.Millisecond
	marginMax = 100 * time.Millisecond
)

// DefaultEmptyInterval returns the empty interval of a network that the up command creates. An empty
// block then comes near the end of its slot. Each slot still gets a block, but a lone transaction finds its
// slot unused, and need not wait for the next. The result is 0 where a pause does not suit the network.
//
// The timeout for a leader that is down also starts that much later. Validators cannot start it sooner
// for a leader that they have no link to, since that one may be correct and behind a sentry. The late
// timeout still costs payments less than the pause saves them (TestLonePaymentWithAValidatorDown).
func DefaultEmptyInterval(protocol host.Traits, slot, blockInterval time.Duration) home.Duration {
	blocksComeBySlot := protocol.Forks || protocol.Ticks
	// Where a lottery draws the proposers, each round waits for their proposals. The empty block's round
	// then runs far into the next slot, and with short slots the pause makes payments slower.
	awaitsProposals := protocol.Keyed && !protocol.Speculates
	// The pause follows the block interval, so it could move each block of a slower pace into a later slot.
	slowerPace := blockInterval > slot
	if blocksComeBySlot || awaitsProposals || slowerPace || slot > pausingSlotMax {
		return 0
	}
	margin := min(max(slot/10, marginMin), marginMax)
	return home.Duration(max(slot-margin, 0).Truncate(time.Millisecond))
}

// pauseByDefault gives the options of a new network the default empty interval, unless they have one.
// A scenario gets none, so that its steps and its simulated runs keep their timing.
func (r *run) pauseByDefault() error {
	o := &r.options
	if o.Scenario != nil || o.EmptyInterval != 0 || o.Explicit("empty-interval") {
		return nil
	}
	protocol, err := r.app.Protocol(o.Consensus, o.Nodes)
	if err != nil {
		return fmt.Errorf("--consensus %w", err)
	}
	o.EmptyInterval = DefaultEmptyInterval(protocol.Traits, o.Slot, time.Duration(o.Interval))
	return nil
}
