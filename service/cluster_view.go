package service

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
)

// clusterView is what a member knows of the others.
type clusterView struct {
	self    ID
	timeout time.Duration
	members func(*stm.Tx) []Member
	quorum  func(voters int) int
	probes  *stm.Var[map[ID]probe]
}

func (v *clusterView) voters(tx *stm.Tx) []ID { return idsOf(votersOf(v.members(tx))) }

func (g *group) joined(tx *stm.Tx) bool {
	_, joined := g.orderer.lookUp(tx, g.self)
	return joined
}

// members adds the addresses that are not replicated.
func (g *group) members(tx *stm.Tx) []Member {
	members := slices.Clone(g.orderer.members(tx))
	for i, m := range members {
		if m.Address == "" {
			configured, _ := findAddress(g.configured, m.ID)
			founder, _ := findMember(g.identity.Get(tx).Genesis.Founders, m.ID)
			members[i].Address = cmp.Or(configured.text, founder.Address)
		}
	}
	return members
}

// peers returns the other replicas that this one should be connected to. An ID may occur twice.
func (g *group) peers(tx *stm.Tx) []Member {
	return slices.DeleteFunc(append(g.members(tx), g.orderer.seeds(tx)...), func(m Member) bool { return m.ID == g.self })
}

func (g *group) peerIDs(tx *stm.Tx) []ID {
	return slices.Compact(slices.Sorted(slices.Values(idsOf(g.peers(tx)))))
}

// readOnly reports whether Config.ReadOnlyLearners restricts a peer.
func (g *group) readOnly(tx *stm.Tx, peer ID) bool {
	if !g.config.ReadOnlyLearners {
		return false
	}
	m, _ := findMember(g.orderer.members(tx), peer)
	return m.Learner
}

// origin returns the protocol's name and, if this replica knows it, the digest of the genesis.
func (g *group) origin(tx *stm.Tx) string {
	if first := g.identity.Get(tx).Genesis; len(first.Founders) > 0 {
		return g.protocol + " " + first.digest().String()
	}
	return g.protocol
}

func (g *group) height(tx *stm.Tx) uint64 {
	if h := g.host.Get(tx); h != nil {
		return h.Height(tx)
	}
	return 0
}

func (g *group) hostStatus(tx *stm.Tx) host.Status {
	if h := g.host.Get(tx); h != nil {
		return h.Status(tx)
	}
	return host.Status{Protocol: g.protocol, Leader: -1}
}

func (g *group) leader(tx *stm.Tx) (ID, bool) {
	if h := g.host.Get(tx); h != nil && h.Log() != nil {
		id, known := h.Log().Leader(tx)
		return ID(id), known
	}
	if s := g.hostStatus(tx); s.Leader >= 0 && s.Leader < len(s.Members) {
		return ID(s.Members[s.Leader].ID), true
	}
	return "", false
}

func (g *group) leaderTerm(tx *stm.Tx) (uint64, bool) {
	if leader, _ := g.leader(tx); !g.traits.Log || leader != g.self || g.standing(tx) != nil {
		return 0, false
	}
	return g.hostStatus(tx).Round, true
}

func (g *group) err(tx *stm.Tx) error {
	missedRemoval := g.refused.Holds(tx)
	if g.sender.stopped.Get(tx) {
		return ErrStopped
	}
	if err := g.standing(tx); err != nil || !missedRemoval {
		return err
	}
	return g.disowned(tx, ErrNotMember)
}

// standing returns why this replica no longer serves requests, or nil.
func (g *group) standing(tx *stm.Tx) error {
	if g.identity.Get(tx).Fenced {
		return fmt.Errorf("%w: %s has left %q for good", ErrFenced, g.self, g.name)
	}
	if g.identity.Get(tx).Suspended {
		return g.suspension(tx)
	}
	if member, joined := g.orderer.lookUp(tx, g.self); joined && !member {
		return fmt.Errorf("%w: %s was removed from %q", ErrNotMember, g.self, g.name)
	}
	return nil
}

// suspension returns the error with which a suspended member refuses requests.
func (g *group) suspension(tx *stm.Tx) error {
	err := fmt.Errorf("%w: %s is suspended, because a backup of %q was restored in place of %v; %s", ErrFenced, g.self, g.name, g.identity.Get(tx).Departed, copyRemedy)
	return marked(err, ErrOtherCluster, errSuspended)
}
