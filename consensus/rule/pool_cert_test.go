package rule_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/store"
)

func signed(author rule.Peer, slot, value int) ballot {
	return ballot{Author: author, Slot: slot, Value: value, Proof: []byte{byte(author)}}
}

func TestCertificateQueries(t *testing.T) {
	m, tx := open(t, voting(4), rule.Wiring{}), &rule.Tx{}
	settle(t, m, signed(1, 256, 1), signed(1, 256, 2), signed(2, 256, 2), signed(3, 256, 9), signed(1, 1, 0))
	require.Equal(t, []int{1, 256}, m.State.Slots(tx))
	require.EqualValues(t, 2, m.State.WeightWhere(tx, 256, func(v int) bool { return v < 9 }))
	require.Equal(t, []int{2}, m.State.Quorums(tx, 256, 2))
	require.Equal(t, []int{1, 2}, m.State.By(tx, 1, 256))
	settle(t, m, signed(1, 3, 0), func(tx *rule.Tx, p *votes) { p.Floor(tx, 2) })
	require.Equal(t, []int{3, 256}, m.State.Slots(tx))
}

func TestAttachedFactsPrecedeTheirMessage(t *testing.T) {
	var sent []rule.Message
	m := open(t, voting(4), rule.Wiring{Out: func(_ context.Context, ms []rule.Message) error {
		sent = append(sent, ms...)
		return nil
	}})
	settle(t, m, signed(1, 1, 7), signed(2, 1, 8), func(tx *rule.Tx, p *votes) { p.Attach(tx, 1, 8); p.SendTo(tx, 0, 2, 5) })
	require.Empty(t, sent)
	for _, to := range []rule.Peer{3, rule.All} {
		sent = nil
		settle(t, m, func(tx *rule.Tx, p *votes) { p.SendTo(tx, to, 2, 5); p.Attach(tx, 1, 7) })
		require.Equal(t, []rule.Message{{To: to, Body: signed(1, 1, 7)}, {To: to, Body: ballot{Slot: 2, Value: 5}}}, sent)
	}
}

func TestPersistedFactsSurviveUntilTheFloor(t *testing.T) {
	disk := store.NewMemory()
	var sent []any
	restart := func() *rule.Module[*votes] {
		disk, sent = disk.Reopen(), nil
		m := open(t, voting(4), recording(0, disk, &sent))
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, m.Run(ended), context.Canceled)
		return m
	}
	own := ballot{Slot: 1, Value: 7}
	settle(t, restart(), signed(1, 1, 7), signed(2, 1, 8), func(tx *rule.Tx, p *votes) { p.Say(tx, 1, 7); p.Persist(tx, 1, 7) }, signed(3, 1, 7))
	m := restart()
	require.Equal(t, []any{signed(1, 1, 7), own}, sent)
	require.Equal(t, []ballot{own, signed(1, 1, 7)}, m.State.Facts(&rule.Tx{}, 1, 7))
	settle(t, m, signed(3, 1, 7), func(tx *rule.Tx, p *votes) { p.Persist(tx, 1, 7); p.Floor(tx, 2); p.Say(tx, 2, 0) })
	require.Equal(t, []int{2}, restart().State.Slots(&rule.Tx{}))
}

func TestModelKeepsPersistedFacts(t *testing.T) {
	const vote, lock, lost = 0, 1, 2
	errLost := errors.New("locked without the certificate")
	sent := func(tx *rule.Tx, p *votes, slot int) bool { return p.Has(tx, 0, slot, 0) }
	for persist, want := range map[bool]error{true: nil, false: errLost} {
		table := voting(2, rule.Upon("lock", func(tx *rule.Tx, p *votes) bool {
			return tx.Given("certified", !sent(tx, p, lock) && p.Has(tx, 1, vote, 0))
		}, func(tx *rule.Tx, p *votes) {
			p.Say(tx, lock, 0)
			if persist {
				p.Persist(tx, vote, 0)
			}
		}), rule.Upon("miss", func(tx *rule.Tx, p *votes) bool {
			return tx.Given("not certified", sent(tx, p, lock) && !p.Has(tx, 1, vote, 0))
		}, func(tx *rule.Tx, p *votes) { p.Say(tx, lost, 0) }))
		require.ErrorIs(t, explore.Run(rule.World[*votes]{Table: table, Peers: []rule.Peer{0}, Faulty: []rule.Peer{1}, Crashes: 2,
			Invariant: func(tx *rule.Tx, ps []*votes) error {
				if sent(tx, ps[0], lost) {
					return errLost
				}
				return nil
			}}).Err, want)
	}
}

func TestChoose(t *testing.T) {
	table := voting(1, rule.Upon("toss", func(tx *rule.Tx, p *votes) bool { return tx.Given("once", p.WeightAny(tx, 0) == 0) },
		func(tx *rule.Tx, p *votes) { p.Say(tx, 0, rule.Choose(tx, 3)) }))
	seen := map[int]bool{}
	for range 200 {
		m := open(t, table, rule.Wiring{})
		settle(t, m, "start")
		seen[m.State.Values(&rule.Tx{}, 0)[0]] = true
	}
	require.Equal(t, map[int]bool{0: true, 1: true, 2: true}, seen)
	for _, turns := range []bool{false, true} {
		r := explore.Run(rule.World[*votes]{Table: table, Peers: []rule.Peer{0}, Turns: turns, Unbatched: true,
			Goal: func(tx *rule.Tx, ps []*votes) bool { return ps[0].WeightAny(tx, 0) > 0 }})
		require.Equal(t, 3, r.Goals)
	}
	require.PanicsWithValue(t, "rule: Choose outside an action", func() { rule.Choose(&rule.Tx{}, 2) })
}
