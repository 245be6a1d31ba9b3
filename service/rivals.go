package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// New members that get a longer Config.Peers without Join found a second cluster of the same name. The old
// members are its rivals: voters by its own list, who belong to the other cluster. A founder that is refused
// introduces itself, so that both sides can tell. See docs/adr/0093-growing-without-join.md.

// errRunsWithout answers a founderNotice. No client gets it, since a quorum of refusals must be equal among releases.
var errRunsWithout = errors.New("service: the cluster runs without this founder")

const joinRemedy = "a longer Peers adds no member, so keep the cluster that has the data, " +
	"and start each other member in a new directory with Join and add it"

// founderNotice is sent as JSON in the place of a voucher. Releases up to v0.5.0 take it for an invalid one.
type founderNotice struct {
	Origin string `json:"founder_of"` // clusterView.origin
}

// sighting is a founder of another cluster that lists this member.
type sighting struct {
	founder ID
	until   time.Time // when it is forgotten, unless the founder repeats its notice
}

// hasCommands reports whether this member has applied a command, apart from those of a backup that it was founded with.
func (v *clusterView) hasCommands(tx *stm.Tx) bool {
	return v.clock.Get(tx) >= max(v.identity.get(tx).FirstIndex, 1)
}

// quorumAnswers reports whether this member and the voters that have answered their last ping are a quorum.
func (v *clusterView) quorumAnswers(tx *stm.Tx) bool {
	voters := v.voters(tx)
	present := len(v.answering(tx, voters, func(probe) bool { return true }))
	if slices.Contains(voters, v.self) {
		present++
	}
	return present > 0 && present >= v.quorum(len(voters))
}

// rivals returns the voters that have said that their cluster runs without this member, until it has a command.
func (v *clusterView) rivals(tx *stm.Tx) []ID {
	stored := v.identity.get(tx).Rivals
	if len(stored) == 0 || v.hasCommands(tx) { // in this order, so that a command wakes no caller
		return nil
	}
	return slices.DeleteFunc(v.voters(tx), func(id ID) bool { return !slices.Contains(stored, id) })
}

// heldBack returns an error while this founder must serve nothing, because its rivals include a correct voter.
func (v *clusterView) heldBack(tx *stm.Tx) error {
	rivals := v.rivals(tx)
	if len(rivals) == 0 || len(rivals) < v.witnesses(len(v.voters(tx))) {
		return nil
	}
	err := fmt.Errorf("%w: %q already runs on %v without %s; %s", ErrOtherCluster, v.name, rivals, v.self, joinRemedy)
	if v.disowned(tx, ErrNotMember) != nil {
		return marked(err, ErrNotMember)
	}
	return marked(err, ErrUnavailable) // a client waits for the old members
}

// mayBeSecondCluster reports whether this member is a founder that serves, or may come to. One that has
// commands and no quorum has more likely missed its removal.
func (v *clusterView) mayBeSecondCluster(tx *stm.Tx) bool {
	return !v.identity.get(tx).Joiner && v.standing(tx) == nil && (!v.hasCommands(tx) || v.quorumAnswers(tx))
}

// mayBeRival reports whether a peer is a voter that this founder, which may be a second cluster, had in its first Peers.
// One that was added later has joined this cluster.
func (v *clusterView) mayBeRival(tx *stm.Tx, peer ID) bool {
	return v.mayBeSecondCluster(tx) && slices.Contains(v.voters(tx), peer) && hasMember(v.identity.get(tx).Genesis.Founders, peer)
}

// followRival acts on a ping. It introduces this founder to a voter that may belong to another cluster, and forgets a
// rival that has become a member. One that is merely down stays a rival. The error is the store's.
func (pr *prober) followRival(ctx context.Context, peer ID, last probe, within time.Duration) error {
	refused := errors.Is(last.err, ErrNotMember) || errors.Is(last.err, ErrOtherCluster)
	if last.err != nil && !refused {
		return nil
	}
	doubtful := peek(ctx, func(tx *stm.Tx) bool {
		// An old member that has joined its cluster refuses no ping of a learner, and cannot compare origins.
		return (refused || last.joiner && !pr.view.hasCommands(tx)) && pr.view.mayBeRival(tx, peer)
	})
	if doubtful && errors.Is(pr.introduce(ctx, peer, within), errRunsWithout) {
		return pr.storeRival(ctx, peer, !peek(ctx, pr.view.hasCommands))
	}
	if doubtful || refused {
		return nil // a rival that replays its log may not know yet that it has commands
	}
	if err := pr.storeRival(ctx, peer, false); err != nil {
		return err
	}
	return pr.adoptRivals(ctx, last.rivals)
}

// introduce sends a founderNotice to a voter, and returns its refusal.
func (pr *prober) introduce(ctx context.Context, peer ID, within time.Duration) error {
	notice, err := json.Marshal(founderNotice{peek(ctx, pr.view.origin)})
	if err != nil {
		return err
	}
	limited, cancel := env.WithTimeout(ctx, within)
	defer cancel()
	_, err = received(pr.links.pool.Introduce(limited, peer, notice))
	return err
}

// adoptRivals stores the rivals that another founder has announced. That founder still votes, so a leader that has
// never met them would otherwise order the first command.
func (pr *prober) adoptRivals(ctx context.Context, announced []ID) error {
	if pr.traits.Byzantine { // the word of one voter proves nothing
		return nil
	}
	for _, id := range announced {
		credible := peek(ctx, func(tx *stm.Tx) bool {
			p, probed := pr.view.probes.Get(tx)[id]
			answers := id == pr.self || probed && p.err == nil // this member then knows better
			return !answers && !pr.view.hasCommands(tx) && pr.view.mayBeRival(tx, id)
		})
		if !credible {
			continue
		}
		if err := pr.storeRival(ctx, id, true); err != nil {
			return err
		}
	}
	return nil
}

func (pr *prober) storeRival(ctx context.Context, peer ID, rival bool) error {
	if slices.Contains(pr.identity.load(ctx).Rivals, peer) == rival {
		return nil
	}
	return pr.identity.change(ctx, func(id *identity) {
		id.Rivals = slices.DeleteFunc(slices.Clone(id.Rivals), func(other ID) bool { return other == peer })
		if rival {
			id.Rivals = append(id.Rivals, peer)
		}
	})
}

// checkRivals refuses the first command of a founder that is held back. It first asks the voters that run and have not
// answered as members, since a rival may have started since the last ping. A Byzantine voter must not delay a command.
func (pr *prober) checkRivals(ctx context.Context) error {
	doubtful := peek(ctx, func(tx *stm.Tx) []ID {
		if pr.traits.Byzantine || pr.view.hasCommands(tx) {
			return nil
		}
		connected := pr.config.Node.config.Network.Connected(tx)
		return slices.DeleteFunc(pr.view.voters(tx), func(id ID) bool {
			p, probed := pr.view.probes.Get(tx)[id]
			hangs := errors.Is(p.err, ErrUnavailable) && p.silent()
			return probed && p.err == nil && !p.joiner || hangs || !slices.Contains(connected, id)
		})
	})
	if len(doubtful) > 0 {
		failures := gather(ctx, doubtful, nil, func(ctx context.Context, id ID) (error, bool) {
			p, err := pr.ping(ctx, id, pr.config.Timeout)
			p.err = err
			err = pr.followRival(ctx, id, p, pr.config.Timeout)
			return err, err != nil
		})
		if len(failures) > 0 {
			return unavailable("%s cannot store its rivals: %v", pr.self, failures[0])
		}
	}
	return peek(ctx, pr.view.heldBack)
}

// acceptIntroduction takes the voucher or the founderNotice in a hello. It returns the refusal of that hello, or nil.
func (s *server) acceptIntroduction(ctx context.Context, peer ID, raw []byte) error {
	var notice founderNotice
	if json.Unmarshal(raw, &notice) != nil || notice.Origin == "" {
		s.vouchers.accept(ctx, peer, raw)
		return nil
	}
	return transact(ctx, func(tx *stm.Tx) error {
		v := s.view
		if !v.joined(tx) || v.standing(tx) != nil || notice.Origin == v.origin(tx) || slices.Contains(v.voters(tx), peer) {
			return nil
		}
		// Anybody can send a notice, so only one is kept, and it causes no more than a warning.
		if last := v.sighting.Get(tx); last.founder == peer || !env.Time(tx).Before(last.until) {
			v.sighting.Set(tx, sighting{peer, env.Time(tx).Add(stallTimeouts * s.config.Timeout)})
		}
		// Without commands or the longer Peers, this may be a founder that lists too few, beside which the others work.
		_, listed := findAddress(s.configured, peer)
		if v.hasCommands(tx) || listed && v.quorumAnswers(tx) {
			return errRunsWithout
		}
		return nil
	})
}

// rivalWarning describes a second cluster of this name, as either side sees it, or returns "".
func (r *reporter) rivalWarning(tx *stm.Tx) string {
	if err := r.view.heldBack(tx); err != nil {
		return err.Error()
	}
	if last := r.view.sighting.Get(tx); last.founder != "" && env.Time(tx).Before(last.until) {
		return fmt.Sprintf("%s has founded another cluster named %q, and lists %s in its Peers; %s", last.founder, r.name, r.self, joinRemedy)
	}
	rivals := r.view.rivals(tx)
	refusing := slices.DeleteFunc(r.view.voters(tx), func(id ID) bool {
		p := r.view.lastProbe(tx, id)
		refuses := errors.Is(p.err, ErrNotMember) && p.failures >= attemptTimeouts
		return !refuses && !slices.Contains(rivals, id)
	})
	if len(refusing) == 0 || !r.view.mayBeSecondCluster(tx) {
		return ""
	}
	// Without a rival's word or a quorum, this member may have been removed, which has a condition of its own.
	if len(rivals) == 0 && !r.view.quorumAnswers(tx) {
		return ""
	}
	return fmt.Sprintf("another cluster named %q runs on %v without %s; %s", r.name, refusing, r.self, joinRemedy)
}
