package assure

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// logHost models the host of a host.LogFamily.
type logHost struct {
	*ghost
	logBounds

	committed *rule.Var[[]replog.Entry] // from index 1, including what snapshots cover
	snapshot  *rule.Var[uint64]
	led       *rule.Var[[]uint64] // terms
	declined  *rule.Var[[]uint64] // IDs
	used      *rule.Var[[requestKinds]uint8]
	reported  *rule.Var[uint64] // the commit index of this incarnation
	office    *rule.Var[office]
	probes    *rule.Var[uint64] // the ID of the last; only in walks by rounds
	fetch     *rule.Var[replog.FetchSnapshot]
}

type logBounds struct {
	peers, voters  []rule.Peer
	terms, entries uint64
	requests       [requestKinds]int
	joint          bool
}

// office is what the host knows of a member's current leadership.
type office struct{ Leading, Read, Changing bool }

func modelLog(w *rule.World[*modelMember], f host.LogFamily[anyState], m host.Model[anyState], byRounds bool) (err error) {
	if f.Table == nil {
		return errors.New("the protocol has no Table")
	}
	if m.Weights != nil {
		return errors.New("it has Weights, but a log counts its voters")
	}
	b := logBounds{terms: m.Rounds, entries: m.Heights, joint: f.Changes == host.JointChanges, requests: [...]int{m.Commands, m.Reads, m.Changes, m.Transfers, m.Compactions}}
	for p := range rule.Peer(m.Members) {
		b.peers = append(b.peers, p)
	}
	b.voters = slices.Clip(b.peers[:m.Members-m.Joiners])
	tables := each(b.peers, func(p rule.Peer) rule.Table[anyState] {
		s := replog.Setup{Election: timeout, Heartbeat: timeout / 10, EntryBytes: 1 << 10, MessageBytes: 1, FlightBytes: 1 << 20, Random: func() float64 { return 0 }}
		if slices.Contains(b.voters, p) {
			s.Voters = b.voters
		}
		return f.Table(s)
	})
	w.Table, err = hostedTable(f.Name, tables, func(p rule.Peer) int { return int(p) }, func(s *rule.Space, member *modelMember) {
		member.log = &logHost{
			ghost: member.ghost, logBounds: b,
			committed: rule.History[[]replog.Entry](s, "host.committed", nil), snapshot: rule.History(s, "host.snapshot", uint64(0)),
			led: rule.History[[]uint64](s, "host.led", nil), declined: rule.History[[]uint64](s, "host.declined", nil),
			used: rule.History(s, "host.requests", [requestKinds]uint8{}), reported: rule.Volatile(s, "host.reported", uint64(0)),
			office: rule.Volatile(s, "host.office", office{}), fetch: rule.Volatile(s, "host.fetch", replog.FetchSnapshot{}),
		}
		if byRounds {
			member.log.probes = rule.History(s, "host.probes", uint64(0))
		}
	})
	hosts := func(ms []*modelMember) []*logHost { return each(ms, func(m *modelMember) *logHost { return m.log }) }
	w.Host = func(tx *rule.Tx, m *modelMember, msg rule.Message) { m.log.receive(tx, msg.Body) }
	w.Start = func(tx *rule.Tx, m *modelMember) { m.log.start(tx) }
	w.Moves = append(w.Moves, rule.Embed(append(b.moves(), onlyIf(byRounds, moveProbe())...), hosts)...)
	w.Invariant = func(tx *rule.Tx, ms []*modelMember) error { return logsAgree(tx, hosts(ms)) }
	w.Goal = func(tx *rule.Tx, ms []*modelMember) bool {
		return slices.ContainsFunc(longest(tx, hosts(ms)).committed.Get(tx), func(e replog.Entry) bool { return m.Commands == 0 || len(e.Data) > 0 })
	}
	return err
}

func (h *logHost) start(tx *rule.Tx) {
	if at := h.snapshot.Get(tx); at > 0 {
		h.install(tx, at)
	}
	h.tell(tx, replog.Peers{Members: h.peers})
}

func (h *logHost) install(tx *rule.Tx, at uint64) {
	h.snapshot.Set(tx, at)
	h.reported.Set(tx, at)
	h.tell(tx, replog.Install{Index: at, Term: h.committed.Get(tx)[at-1].Term, Config: h.configAt(tx, at)})
}

func (h *logHost) configAt(tx *rule.Tx, index uint64) replog.Config {
	for _, e := range slices.Backward(h.committed.Get(tx)[:index]) {
		if e.Config != nil {
			return *e.Config
		}
	}
	return replog.Config{Voters: h.voters}
}

func (h *logHost) receive(tx *rule.Tx, message any) {
	o := h.office.Get(tx)
	switch m := message.(type) {
	case replog.Leadership:
		h.within(tx, m.Term, h.terms)
		o = office{Leading: m.Known && m.Leader == h.self}
		if led := h.led.Get(tx); o.Leading && !slices.Contains(led, m.Term) {
			h.led.Set(tx, append(slices.Clip(led), m.Term))
		}
	case replog.Committed:
		for i, e := range m.Entries {
			h.commit(tx, m.First+uint64(i), e)
			o.Changing = o.Changing && (e.Config == nil || len(e.Config.Outgoing) > 0)
		}
	case replog.Readable:
		o.Read = o.Leading
		if m.Index < m.ID/idIndex {
			h.fail(tx, linearizability, "reads at index %d, and %d was committed before", m.Index, m.ID/idIndex)
		}
	case replog.Declined:
		h.declined.Set(tx, append(slices.Clip(h.declined.Get(tx)), m.ID))
		o.Changing = o.Changing && kindOf(m.ID) != change
	case replog.FetchSnapshot:
		h.fetch.Set(tx, m)
	case replog.Halt:
		h.fail(tx, contract, "halts: %v", m.Err)
	case replog.Configured, replog.Progress, replog.HandedOver, replog.Tail:
	default:
		h.fail(tx, contract, "sends the host a %T", m)
	}
	h.office.Set(tx, o)
}

func (h *logHost) commit(tx *rule.Tx, index uint64, e replog.Entry) {
	log, isCommand := h.committed.Get(tx), e.ID != 0 && e.Config == nil
	switch {
	case index == 0 || index > h.reported.Get(tx)+1:
		h.fail(tx, contract, "commits index %d after %d", index, h.reported.Get(tx))
		return
	case index <= uint64(len(log)):
		if !sameEntry(log[index-1], e) {
			h.fail(tx, agreement, "commits %+v after %+v at index %d", e, log[index-1], index)
		}
	default:
		if isCommand && (kindOf(e.ID) != command || !bytes.Equal(e.Data, []byte{byte(e.ID)})) {
			h.fail(tx, validity, "commits %+v, which nobody proposed", e)
		}
		if isCommand && slices.ContainsFunc(log, func(x replog.Entry) bool { return x.ID == e.ID }) {
			h.fail(tx, linearizability, "commits request %d twice", e.ID)
		}
		h.committed.Set(tx, append(slices.Clip(log), e))
	}
	h.within(tx, index, h.entries)
	h.reported.Set(tx, max(h.reported.Get(tx), index))
}

func sameEntry(a, b replog.Entry) bool {
	return a.Term == b.Term && a.ID == b.ID && bytes.Equal(a.Data, b.Data) && (a.Config == b.Config || a.Config != nil && b.Config != nil &&
		slices.Equal(a.Config.Voters, b.Config.Voters) && slices.Equal(a.Config.Outgoing, b.Config.Outgoing))
}

func longest(tx *rule.Tx, hosts []*logHost) *logHost {
	return slices.MaxFunc(hosts, func(a, b *logHost) int { return len(a.committed.Get(tx)) - len(b.committed.Get(tx)) })
}

// logsAgree requires one committed log without declined requests, and one leader per term.
func logsAgree(tx *rule.Tx, hosts []*logHost) error {
	ahead := longest(tx, hosts)
	log := ahead.committed.Get(tx)
	for i, h := range hosts {
		for k, e := range h.committed.Get(tx) {
			if !sameEntry(e, log[k]) {
				return fmt.Errorf("%w at index %d: %v commits %+v, %v commits %+v", ErrDisagreement, k+1, h, e, ahead, log[k])
			}
		}
		for _, id := range h.declined.Get(tx) {
			if slices.ContainsFunc(log, func(e replog.Entry) bool { return e.ID == id }) {
				return fmt.Errorf("%w: %v declined request %d, and it is committed", ErrNotLinearizable, h, id)
			}
		}
		for _, term := range h.led.Get(tx) {
			for _, other := range hosts[:i] {
				if slices.Contains(other.led.Get(tx), term) {
					return fmt.Errorf("%w: %v and %v both lead term %d", ErrDisagreement, other, h, term)
				}
			}
		}
	}
	return nil
}
