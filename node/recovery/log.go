package recovery

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// isLog reports whether the engine is c.Protocol, and that is a crash-tolerant log.
func (c Config) isLog(engine string) bool {
	if c.Protocol == nil {
		return false
	}
	name, traits := c.Protocol.Describe()
	return name == engine && traits.Log
}

// forgetLog deletes a log and its member list, which name the store of each member. The members then
// found a new log, whose first block follows the chain's last. A key outside the genesis is never a
// member, and so has no vote to forget.
func (c Config) forgetLog(ctx context.Context, st store.Store, name string, member bool) error {
	if member && !c.Unsafe {
		return fmt.Errorf("recovery: no safe way to rejoin is known for the consensus protocol %q; "+
			"stop all members and restore each from the same checkpoint with Config.Unsafe", name)
	}
	if err := (rule.Table[struct{}]{Name: name}).Forget(ctx, st); err != nil {
		return err
	}
	b := new(store.Batch)
	for e, err := range st.Scan([]byte("log//"), []byte("log/0")) { // the group without a name
		if err != nil {
			return err
		}
		b.Delete(e.Key)
	}
	_, err := st.Apply(ctx, b, store.Queued) // durable with the removal of the mark
	return err
}
