package kvledger

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/roundtrip"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// level is a value of App.Rules. What a level does to a block never changes once it is released.
type level uint32

const levelMax level = 1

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
		return fmt.Errorf("App.Heartbeat is %d, which needs App.Rules 1", r.heartbeat)
	}
	return nil
}
