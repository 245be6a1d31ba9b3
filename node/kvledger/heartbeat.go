package kvledger

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
)

const (
	heartbeatMax = 365 * 24 * 60 * 60 // seconds; it also catches a time.Duration
	// A heartbeat is stale once its block is older than the interval and so many blocks deep. Time
	// alone would let none arrive where blocks are slow or pipelined.
	heartbeatDepthMax = 16
)

// heartbeat names the newest block that a validator's node has executed.
type heartbeat struct {
	height chain.BlockNo
	time   int64
}

func heartbeatDomain(genesis chain.Hash) sign.Domain {
	return sign.Domain{Kind: "kvledger/heartbeat", Version: 1, Genesis: genesis}
}

// Heartbeat returns App.Heartbeat, or 0 in a view.
func (c *Context) Heartbeat() int64 { return c.draft.heartbeat }

// LastSeen returns the time of the block with a validator's last heartbeat (see App.Heartbeat). Getting
// a seat counts as one, and so does having one in the first block of a version. It returns the zero
// Time for a key that has had no seat, and for all validators of a chain without heartbeats.
func (c *Context) LastSeen(validator sign.PublicKey) time.Time {
	c.spend(readCost)
	at, found := c.draft.lastSeen(validator)
	if !found {
		return time.Time{}
	}
	if c.draft.head.Time >= at+c.draft.heartbeat {
		c.readDueHeartbeat = true
	}
	return time.Unix(at, 0).UTC()
}

func (d *draft) lastSeen(validator sign.PublicKey) (at int64, found bool) {
	at, size := binary.Varint([]byte(d.Get(seenPrefix + string(validator[:]))))
	return at, size > 0
}

func (d *draft) markSeen(validator sign.PublicKey) {
	switch key := seenPrefix + string(validator[:]); {
	case d.heartbeat > 0:
		d.Set(key, string(binary.AppendVarint(nil, d.head.Time)))
	case d.head.Rules > 0:
		d.Set(key, "") // an earlier version may have had heartbeats
	}
}

func (d *draft) markAllSeen() {
	for _, v := range d.stake.Wanted {
		d.markSeen(v.Key)
	}
}

// checkDue returns nil if a key may send a heartbeat for a block with that time.
func (r *rules) checkDue(d *draft, validator sign.PublicKey, at int64) error {
	if r.heartbeat == 0 {
		return Refusal("this chain takes no heartbeats")
	}
	if (ledger.Epoch{Validators: d.stake.Wanted}).WeightOf(validator) == 0 {
		return refusef("key %v is no validator", validator)
	}
	if seen, _ := d.lastSeen(validator); at < seen+r.heartbeat {
		return refusef("the heartbeat has time %d, and the next is due at %d", at, seen+r.heartbeat)
	}
	return nil
}

func (r *rules) admitHeartbeat(d *draft, validator sign.PublicKey, h heartbeat) error {
	switch err := r.checkDue(d, validator, h.time); {
	case err != nil:
		return err
	case !h.precedes(d.head):
		return holdEarly(d, validator, h)
	case h.height+heartbeatDepthMax < d.head.Height && h.time < d.head.Time-r.heartbeat:
		return refusef("the heartbeat is stale: it names block %d at time %d", h.height, h.time)
	}
	d.markSeen(validator)
	return nil
}

// holdEarly lets a mempool keep one heartbeat per validator that has overtaken the block it names.
// A block refuses such a heartbeat before its admission.
func holdEarly(d *draft, validator sign.PublicKey, h heartbeat) error {
	held := earlyPrefix + string(validator[:])
	if h.height < d.head.Height || h.height > d.head.Height+heartbeatDepthMax || d.number(held) > 0 {
		return refusef("the heartbeat is early: it names block %d at time %d", h.height, h.time)
	}
	d.setNumber(held, 1)
	return nil
}

func (h heartbeat) precedes(block head) bool { return h.height < block.Height && h.time <= block.Time }

// Heartbeat implements ledger.Heartbeating.
func (l *chainLedger) Heartbeat(ctx context.Context, s State, key sign.PrivateKey) ([]byte, error) {
	r := l.rules.of(s.head.Version)
	if r == nil || r.heartbeat == 0 || s.missing != nil {
		return nil, nil
	}
	validator := key.Public()
	due := false
	err := s.inspect(func(c *Context) error {
		due = r.checkDue(c.draft, validator, s.head.Time) == nil
		return nil
	})
	if !due {
		return nil, err
	}
	b := cbor.AppendBytes(cbor.AppendArray(nil, heartbeatItems), validator[:])
	b = cbor.AppendInt(cbor.AppendUint(b, uint64(s.head.Height)), s.head.Time)
	signature, err := heartbeatDomain(l.domain.Genesis).SignContext(ctx, key, b)
	if err != nil {
		return nil, err
	}
	return cbor.AppendBytes(b, signature), nil
}

var _ node.SeatingLedger[State] = (*chainLedger)(nil)

// MissingSeat implements node.SeatingLedger. On a chain without heartbeats it reports nothing.
func (l *chainLedger) MissingSeat(s State, key sign.PublicKey) string {
	r := l.rules.of(s.head.Version)
	if r == nil || r.heartbeat == 0 || s.missing != nil {
		return ""
	}
	seated := func(set validators) bool { return ledger.Epoch{Validators: set}.WeightOf(key) > 0 }
	if seated(s.stake.Wanted) {
		if seated(s.stake.Current) && seated(s.stake.Next) {
			return ""
		}
		return "this validator is elected, but its seat takes up to two epochs to come into effect"
	}
	hadSeat := false
	_ = s.inspect(func(c *Context) error { // Heartbeat reports a failed read
		_, hadSeat = c.draft.lastSeen(key)
		return nil
	})
	if !hadSeat {
		return ""
	}
	return "this validator was jailed, has retired or has too little stake, so its seat is gone or ends within two epochs"
}

// AwaitsHeartbeat implements node.SeatingLedger. An early heartbeat does not count, or a faulty validator
// could depose a correct leader with one.
func (*chainLedger) AwaitsHeartbeat(s State, raw []byte) bool {
	var x transaction
	return x.decodeFields(raw) == nil && x.heartbeat != nil && x.heartbeat.height <= s.head.Height && x.heartbeat.time <= s.head.Time
}
