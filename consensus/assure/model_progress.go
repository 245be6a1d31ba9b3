package assure

import (
	"slices"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/roundwalk"
	"github.com/synodkit/synod/consensus/rule"
)

// hostRoles lists the moves that go on once the network is timely.
func hostRoles() map[string]roundwalk.Role {
	return map[string]roundwalk.Role{
		"answer": roundwalk.Prompt, "apply": roundwalk.Prompt, "install": roundwalk.Prompt,
		"learn": roundwalk.Repair, "next slot": roundwalk.Clock, "probe": roundwalk.Clock,
	}
}

// progressFrom returns a test of whether all members have decided something that none has decided now.
func progressFrom(tx *rule.Tx, ms []*modelMember) func() roundwalk.Outcome {
	decided := slices.Max(each(ms, func(m *modelMember) uint64 { return m.Decided(tx) }))
	if ms[0].log != nil {
		hosts := each(ms, func(m *modelMember) *logHost { return m.log })
		return func() roundwalk.Outcome { return logProgress(tx, hosts, decided) }
	}
	return func() roundwalk.Outcome {
		switch {
		case !slices.ContainsFunc(ms, func(m *modelMember) bool { return m.facts.applied(tx) <= decided }):
			return roundwalk.Reached
		case decided+1 >= heightsMax, slices.ContainsFunc(ms, func(m *modelMember) bool { return m.facts.exhausted(tx) }):
			return roundwalk.Outgrown
		}
		return roundwalk.Pending
	}
}

// exhausted reports whether the rules wait for a body that is too high for a model.
func (h *factHost) exhausted(tx *rule.Tx) bool {
	return slices.ContainsFunc(h.requests.Get(tx), func(r request) bool { return heightOf(r.Parent) >= heightsMax })
}

// logProgress requires that every voter commits a command after an index, if a quorum of them is up.
func logProgress(tx *rule.Tx, hosts []*logHost, after uint64) roundwalk.Outcome {
	ahead := longest(tx, hosts)
	config := ahead.configAt(tx, uint64(len(ahead.committed.Get(tx))))
	if !config.Quorum(func(p rule.Peer) bool {
		return slices.ContainsFunc(hosts, func(h *logHost) bool { return h.self == p })
	}) {
		return roundwalk.Outgrown
	}
	for _, h := range hosts {
		log := h.committed.Get(tx)
		fresh := log[min(after, uint64(len(log))):]
		if slices.Contains(config.Voters, h.self) && !slices.ContainsFunc(fresh, func(e replog.Entry) bool { return e.ID != 0 && e.Config == nil }) {
			return roundwalk.Pending
		}
	}
	return roundwalk.Reached
}

// moveNextSlot begins the next slot on all members.
func moveNextSlot() rule.Rule[[]*factHost] {
	return rule.Upon("next slot", func(*rule.Tx, []*factHost) bool { return true }, func(tx *rule.Tx, hosts []*factHost) {
		for _, h := range hosts {
			h.tick(tx, nil, h.slot.Get(tx)+1)
		}
	})
}

// moveProbe proposes a new command to a member that takes itself for the leader.
func moveProbe() rule.Rule[[]*logHost] {
	return move("probe", func(h *logHost, tx *rule.Tx, all []*logHost) []uint64 {
		return onlyIf(h.office.Get(tx).Leading, all[0].probes.Get(tx)+idIndex)
	}, func(h *logHost, tx *rule.Tx, all []*logHost, id uint64) {
		all[0].probes.Set(tx, id)
		h.tell(tx, replog.Propose{ID: id, Data: []byte{byte(id)}})
	})
}
