package order

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

// Config is what an order is made of.
type Config struct {
	Genesis chain.Genesis   // its Keys are the members
	Key     sign.PrivateKey // of a member; a full node has none
	Store   store.Store     // the node's
	Recent  int             // blocks that Raft's log keeps, in memory, for members that are a little behind: at least this, at most twice; default 1000

	// Idle is how long a chain stands still for which no transaction waits; 0: it has a block a slot.
	Idle time.Duration

	// These are as in hosted.Config.
	Interval   time.Duration // least time between blocks; default one slot
	Timeout    time.Duration // of a first round or an election; default two slots, at least 500 ms
	TimeoutMax time.Duration // of any round; default no limit
	Standby    bool          // allows a Key that is not in the genesis
	VoteFrom   uint64        // the first height to vote at, after a loss of data

	Versions host.VersionConfig // when an existing network switches to newer rules
}

// ErrMember says that a key is not in the genesis.
var ErrMember = errors.New("order: not the key of a member")

// number is the member's place in the genesis.
func (c Config) number() (int, error) {
	if c.Key.IsZero() {
		return 0, fmt.Errorf("%w: Config.Key is missing", ErrMember)
	}
	public := c.Key.Public()
	for i, k := range c.Genesis.Keys {
		if string(k) == string(public[:]) {
			return i, nil
		}
	}
	return 0, fmt.Errorf("%w: %v", ErrMember, public)
}

// patience is how long to wait for others: two slots, but no less than a network needs.
func (c Config) patience() time.Duration {
	return cmp.Or(c.Timeout, max(2*c.Genesis.SlotLength, patienceMin))
}

const patienceMin = 500 * time.Millisecond
