package kvledger

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/roundtrip"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// level is a value of App.Rules. What a level does to a block never changes once it is released.
type level uint32

// Rules 2 are Rules 1 with another migration (see migrations), and a stricter Retire in package staking.
const levelMax level = 2

// marshal encodes the table value or the arguments that v points to.
func (l level) marshal(v any) ([]byte, error) {
	if l == 0 {
		return chain.Marshal(v)
	}
	return valuecodec.Marshal(v)
}

func (l level) unmarshal(raw []byte, v any) error {
	if l > 0 {
		return valuecodec.Unmarshal(raw, v)
	}
	// Arguments are signed and values are hashed, so they may not lack the fields that chain.Unmarshal lets them.
	if err := roundtrip.Plain.Unmarshal(raw, v); err != nil {
		return fmt.Errorf("%w: %w", chain.ErrEncoding, err)
	}
	return nil
}

func (l level) blockEventBytes() int {
	if l == 0 {
		return EventBytesMax
	}
	return BlockEventBytesMax
}

// migratesAhead reports whether App.Migrate sees only the parent of its block.
func (l level) migratesAhead() bool { return l >= 2 }

// checkLevel refuses a version whose other fields do not suit its App.Rules.
func (r *rules) checkLevel() error {
	switch {
	case r.level > levelMax:
		return fmt.Errorf("App.Rules is %d, limit is %d", r.level, levelMax)
	case r.previous != nil && r.level < r.previous.level:
		return fmt.Errorf("App.Rules is %d, want at least the %d of App.Previous", r.level, r.previous.level)
	case r.heartbeat < 0 || r.heartbeat > heartbeatMax:
		return fmt.Errorf("App.Heartbeat is %d, want 0 to %d seconds", r.heartbeat, heartbeatMax)
	case r.heartbeat > 0 && r.level == 0:
		return fmt.Errorf("App.Heartbeat is %d, which needs App.Rules 1 or more: set it to %d", r.heartbeat, levelMax)
	}
	return nil
}

// under returns complete versions as a chain runs them whose genesis records a level. Their actions and
// listed tables stay as App.Rules has made them, so that a wallet signs alike for every chain.
func (r *rules) under(recorded level) *rules {
	if r == nil {
		return nil
	}
	raised := *r
	raised.level = max(r.level, recorded)
	raised.previous = r.previous.under(recorded)
	return &raised
}

var _ node.OutdatedLedger[State] = (*chainLedger)(nil)

// Outdated implements node.OutdatedLedger. The roots of a stored chain depend on the faults of its Rules,
// so only its operators can end them, at a block on which all nodes agree.
func (l *chainLedger) Outdated(s State) (cause, remedy string) {
	if s.missing != nil || s.head.Rules >= levelMax {
		return "", ""
	}
	fault := "a migration runs again for each proposal, and retiring a validator after a pause can halt the chain"
	if s.head.Rules == 0 {
		fault = "nodes in different time zones can diverge, and a table can lose fields"
	}
	cause = fmt.Sprintf("version %d of %s runs under App.Rules %d, where %s", s.head.Version, l.rules.name, s.head.Rules, fault)
	return cause, fmt.Sprintf("upgrade the chain to a next version that states Rules: %d and lists its Tables", levelMax)
}
