package transport

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func TestRepairOfALongHeightBeginsWhereThePeerIs(t *testing.T) {
	all := make([]Fact, 2*fingerprintsMax)
	for i := range all {
		all[i].Raw = binary.AppendUvarint(nil, uint64(i))
	}
	own := &all[len(all)-1] // the peer's vote in an early round has just arrived
	own.Origin = "late"
	for _, has := range []int{0, 100, fingerprintsMax + 100} {
		var known summary
		for _, f := range append([]Fact{*own}, all[max(has+1-fingerprintsMax, 0):has]...) {
			known.fingerprints = append(known.fingerprints, fingerprint(0, f.Raw))
		}
		slices.Sort(known.fingerprints)
		sent := slices.DeleteFunc(repairRange(all, "late", known), func(f Fact) bool { return known.has(fingerprint(0, f.Raw)) })
		require.Equal(t, all[has], sent[0])
		require.Less(t, len(sent), fingerprintsMax/2)
	}
}

// hoarder is a replica that holds facts without feeding them, and counts those that it receives.
type hoarder struct {
	*fake
	held *stm.Var[[]Fact]
}

func (h hoarder) Current(tx *stm.Tx) []Fact { return h.held.Get(tx) }

func (h hoarder) Receive(tx *stm.Tx, _ p2p.PeerID, raw []byte) error {
	h.copies.Set(tx, h.copies.Get(tx)+1)
	h.held.Set(tx, append(slices.Clip(h.held.Get(tx)), Fact{Raw: raw}))
	return nil
}

func TestRepairReachesFactsOfAnyAge(t *testing.T) {
	all := make([]Fact, fingerprintsMax*3/2)
	for i := range all {
		all[i].Raw = binary.AppendUvarint(nil, uint64(i))
	}
	var held []*stm.Var[[]Fact]
	hoard := func(c *Config) {
		gossipOnly(c)
		held = append(held, stm.NewVar[[]Fact](nil))
		c.Gossip = hoarder{c.Gossip.(*fake), held[len(held)-1]}
	}
	const lost = 3
	simulate(t, plan{nodes: 2, tune: hoard}, func(w *world) {
		w.do(func(tx *stm.Tx) {
			held[0].Set(tx, all)
			held[1].Set(tx, all[lost:])
		})
		w.within(50*time.Second, w.nodes[1:], func(tx *stm.Tx, f *fake) bool { return f.copies.Get(tx) >= lost })
		w.check(w.nodes[1].copies.Load(w.ctx) == lost, "it has received %d facts", w.nodes[1].copies.Load(w.ctx))
		w.blamed()
		held = nil
	})
}

func TestRepairWaitsOutTheUsualPauseBetweenBlocks(t *testing.T) {
	var r factRelay
	now := time.Unix(1, 0)
	decideAfter := func(d time.Duration) time.Duration {
		now = now.Add(d)
		r.advanced(now)
		return r.repairAt.Sub(now)
	}
	require.Equal(t, repairMin, decideAfter(time.Second))
	require.Equal(t, 1125*time.Millisecond, decideAfter(time.Second))
	require.Equal(t, 1125*time.Millisecond, decideAfter(time.Hour), "one slow height is not usual")
	require.Equal(t, repairMax, decideAfter(time.Hour))
	r.repairedAt = r.repairAt
	require.Equal(t, repairMin, decideAfter(repairMax+2*latency), "the repair has brought the decision")
}

func TestSweepsBecomeRareInAPause(t *testing.T) {
	var r factRelay
	var sweeps []int
	for i := 1; i <= 50; i++ {
		if r.countRepair() {
			sweeps = append(sweeps, i)
		}
	}
	require.Equal(t, []int{3, 6, 9, 12, 15, 30, 45}, sweeps)
}
