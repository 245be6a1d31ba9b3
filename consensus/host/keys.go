package host

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/internal/keyclaim"
)

// KeyPrefix returns the prefix of the replica's records in Config.Store. Two replicas with the same prefix cannot share
// a store, so Run fails while the other one runs. Give one of them a part of the store with store.Under.
func (r *Replica) KeyPrefix() string { return replicaOf(r).keyPrefix() }

// keyPrefix leaves out the keys of the rules, which two replicas share only if they share these too.
func (r *replica) keyPrefix() string {
	if r.family == nil {
		return logKeyPrefix(r.config.Log.Group)
	}
	return r.name + "/"
}

func logKeyPrefix(group string) string { return "log/" + group + "/" }

func (r *replica) claimKeys(ctx context.Context) (*keyclaim.Claim, error) {
	keys, err := keyclaim.Take(ctx, r.config.Store, "a replica of "+r.name, r.keyPrefix())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return keys, nil
}
