package cli

import (
	"fmt"
	"path/filepath"

	"github.com/synodkit/synod/store/pebble"
)

// refuse returns the error for a key that asks for a protection which the node lacks. It returns nil if a flag
// takes the key's place, or if the key no longer matters.
func (o *startOptions) refuse(name string, key cometKey) error {
	refusal := fmt.Errorf("%s in %s asks for a protection that the node lacks: %s", name, cometFile, key.advice)
	switch name {
	case "consensus.double_sign_check_height":
		if o.config.VoteFrom > 0 {
			return nil
		}
	case "statesync.trust_hash":
		if !o.config.StateSync || len(o.config.Trust) > 0 {
			return nil
		}
	default:
		return refusal
	}
	// These two guard the first start on a machine, and operators leave them in the file for years.
	if exists, err := pebble.Exists(filepath.Join(o.home, storeDir)); exists || err != nil {
		return err
	}
	return refusal
}
