package chains

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
)

// stake is the range in which a member's weight lies now and after all changes that were asked for.
type stake struct {
	least, most uint64
	asked       uint64    // by the last change
	at          time.Time // at or after the last change became final
	unseen      bool      // that change has not been seen final yet
}

func (s *stake) include(weight uint64) { s.least, s.most = min(s.least, weight), max(s.most, weight) }

// settleStake narrows the ranges to the weights of an epoch, where no change can be under way.
func (w *network) settleStake(ctx context.Context, epoch ledger.Epoch) {
	delay := time.Duration(3*w.epochSlots) * w.slot
	if w.ledger.StakeDelay > 0 { // the weight is set in a later block, which must become final too
		delay += w.ledger.StakeDelay + w.timeFor(1+w.finalityLag())
	}
	for _, m := range w.members {
		weight := epoch.WeightOf(m.key.Public())
		if !w.protocol.staked {
			weight = min(weight, 1)
		}
		if open := len(m.account.open()) > 0; open || m.stake.unseen {
			m.stake.at, m.stake.unseen = env.Now(ctx), open
		}
		m.stake.include(weight)
		if len(m.account.open()) == 0 && !env.Now(ctx).Before(m.stake.at.Add(delay)) {
			m.stake = stake{least: weight, most: weight, asked: weight}
		}
		w.expectSlash(m)
	}
}

// expectSlash allows for evidence against a member, which may enter a block at any later time.
func (w *network) expectSlash(m *member) {
	if m.accused && w.ledger.Slashes {
		m.stake.include(0)
	}
}

// tolerable reports whether the members that are not away keep a connected quorum, however the changes of stake
// turn out. With forks they must also be most of the genesis keys, which may be the block producers.
func (w *network) tolerable() bool {
	var working, away uint64
	var voters []*member
	producers := 0
	for _, m := range w.members {
		if m.away || !m.wanted {
			away += m.stake.most
			continue
		}
		working += m.stake.least
		if m.index < w.validators {
			producers++
		}
		if m.stake.least > 0 {
			voters = append(voters, m)
		}
	}
	if len(voters) == 2 && !w.linked(voters[0], voters[1]) {
		return false
	}
	return working > 0 && working >= w.protocol.quorum(working+away) && (!w.protocol.Traits.Forks || 2*producers > w.validators)
}

// claim reserves a random idle member that has a property, or returns nil.
func (w *network) claim(r *rand.Rand, holds func(*member) bool) *member {
	idle := w.membersWhere(func(m *member) bool { return !m.busy && !m.lost && holds(m) })
	if len(idle) == 0 {
		return nil
	}
	m := pick(r, idle...)
	m.busy = true
	return m
}

// claimAway is claim for a fault that lasts, and that the others must be able to bear.
func (w *network) claimAway(r *rand.Rand, holds func(*member) bool) *member {
	m := w.claim(r, func(m *member) bool { return holds(m) && w.canSpare(m) })
	if m != nil {
		m.away = true
		m.absences++
	}
	return m
}

// canSpare reports whether the network would also tolerate the absence of m.
func (w *network) canSpare(m *member) bool {
	if m.away {
		return false
	}
	m.away = true
	defer func() { m.away = false }()
	return w.tolerable()
}

// canStake reports whether the manual promises progress while stake moves.
func (w *network) canStake() bool {
	return w.ledger.Stake != nil && w.protocol.staked && (!w.oldRules || w.rules.switched)
}

// askWeight lets a member change its weight, unless that could leave the network without a quorum.
func (w *network) askWeight(ctx context.Context, m *member, weight uint64) bool {
	before := m.stake
	m.stake.include(weight)
	if !w.tolerable() || weight == before.asked || m.accused || m.upgrading || len(m.account.open()) > 0 {
		m.stake = before
		return false
	}
	m.account.add(w.ledger.Stake(before.asked, weight)).optional = true
	m.stake.asked, m.stake.at, m.stake.unseen = weight, env.Now(ctx), true
	return true
}

// drawWeight returns a weight near that of a random validator.
func (w *network) drawWeight(r *rand.Rand) uint64 {
	usual := pick(r, w.membersWhere(func(m *member) bool { return m.stake.least > 0 })...).stake.least
	return 1 + usual/2 + r.Uint64N(usual+1)
}

// moveStake changes the validators' weights in almost every block for a while.
func (w *network) moveStake(ctx context.Context, r *rand.Rand) error {
	if !w.canStake() {
		return nil
	}
	slots := pick(r, 3, 20, 60)
	w.Logf(ctx, "stake moves for %d slots", slots)
	for range slots {
		if staked := w.membersWhere(func(m *member) bool { return m.stake.asked > 0 }); len(staked) > 0 {
			w.askWeight(ctx, pick(r, staked...), w.drawWeight(r))
		}
		if err := w.sleep(ctx, 1); err != nil {
			return err
		}
	}
	return nil
}
