package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

const dataLossAdvice = "make sure that no other process uses this key, then either bring back the latest store " +
	"or set VoteFrom, for one start, to the highest height that any validator has decided, or has proposed on an undecided parent, plus 3"

// abstention is the stored reason why a key must not vote yet.
type abstention struct {
	_        struct{} `cbor:",toarray"`
	Self     []byte
	Lost     uint64 // a height at which the key signed something that the store lacks; 0 if none
	VoteFrom uint64
}

// voteGuard keeps a member that has lost data from contradicting its earlier votes.
type voteGuard struct {
	config *Config
	space  records.Space
	log    *decisions.Log

	voteFrom uint64
	member   int // the number of the key that this replica signs with, or -1

	unsigned *signingQueue // its facts are stored, but not yet in the gate
}

// loadAbstention sets the first height to vote at, or refuses a member known to have lost data.
func (v *voteGuard) loadAbstention(ctx context.Context) error {
	var a abstention
	raw, err := v.space.Get(v.space.Key(records.Abstention))
	if err == nil {
		err = chain.Unmarshal(raw, &a)
	}
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("reading %s: %w", v.space.Key(records.Abstention), err)
	}
	if consensus.ID(a.Self) != v.config.Self {
		a = abstention{}
	}
	if from := v.config.VoteFrom; from != 0 && from != a.VoteFrom {
		a.VoteFrom = from
		if err := v.storeAbstention(ctx, a); err != nil {
			return err
		}
	}
	v.voteFrom = a.VoteFrom
	if v.config.hasKey() && a.Lost != 0 && a.VoteFrom <= a.Lost {
		return v.dataLost(a.Lost)
	}
	return nil
}

func (v *voteGuard) storeAbstention(ctx context.Context, a abstention) error {
	a.Self = []byte(v.config.Self)
	raw, err := chain.Marshal(a)
	if err != nil {
		return err
	}
	b := new(store.Batch)
	b.Put(v.space.Key(records.Abstention), raw)
	return v.space.Commit(ctx, b)
}

func (v *voteGuard) dataLost(height uint64) error {
	return fmt.Errorf("%w: %v took part in height %d, and its store, at height %d, has no record of that; %s",
		ErrDataLost, v.config.Self, height, v.log.Height(), dataLossAdvice)
}

// refuseToVote records the loss, so that an automatic restart does not vote either, and returns
// ErrDataLost. height is 0 if it is not known.
func (v *voteGuard) refuseToVote(ctx context.Context, height uint64) error {
	height = max(height, v.log.Height()+1)
	return errors.Join(v.dataLost(height), v.storeAbstention(ctx, abstention{Lost: height, VoteFrom: v.voteFrom}))
}

// beginEpoch returns the member's number for Epoch.Self.
func (v *voteGuard) beginEpoch() rule.Peer {
	members := v.log.Tip().Members()
	if i, ok := members.Index(v.config.Self); !ok || !v.config.hasKey() {
		v.member = -1
	} else {
		v.member = i
	}
	if v.mayVote() {
		return rule.Peer(v.member)
	}
	return rule.Peer(members.Len())
}

// mayVote reports whether this replica may sign at the next height.
func (v *voteGuard) mayVote() bool { return v.member >= 0 && v.log.Height()+1 >= v.voteFrom }

// explainAbstention says why a member does not vote yet, or returns "". On a chain that rests,
// such a member would otherwise only look idle, although the others have no vote to spare.
func (v *voteGuard) explainAbstention() string {
	if v.member < 0 || v.mayVote() {
		return ""
	}
	return fmt.Sprintf("the others must reach height %d, below which this member does not vote (VoteFrom)", v.voteFrom)
}

// forgotten reports whether f is in this member's name, unknown, and at a position where it may still
// vote. A fact is durable before it is signed, so an intact store knows them all.
func (v *voteGuard) forgotten(g *gate.Gate, f *gate.Fact) bool {
	if f.Author != v.member || f.Epoch != v.log.Tip().Epoch { // a member's number holds for one epoch
		return false
	}
	// Below voteFrom the member abstains, so it cannot contradict what it has lost.
	if max(f.View.Height, v.log.Height()+1) < v.voteFrom {
		return false
	}
	// The gate forgets outdated facts, and does not have those yet that wait for the signer.
	return !g.Outdated(f) && g.Find(f) == nil && !v.unsigned.has(f)
}

// ForgetUndecided deletes a Family's votes, locks and received facts from a store, and returns the
// last applied height. Use it to seed a member from a copy of another one's store. That is safe only
// if the member has signed nothing above that height, or with Config.VoteFrom. No replica may be
// running on the store. If it fails, call it again.
func ForgetUndecided(ctx context.Context, p Protocol, st store.Store) (uint64, error) {
	name, traits := p.Describe()
	if traits.Log {
		return 0, fmt.Errorf("%w: %s is a crash-tolerant log, whose undecided entries may be committed", ErrConfig, name)
	}
	space := records.Space{Store: st, Protocol: name}
	last, _, err := decisions.ReadTip(st, space.Key(records.Tip))
	if err == nil {
		last.Epoch, err = inCurrentEra(space, last.Epoch)
	}
	if err != nil {
		return 0, err
	}
	from, to := space.Section(records.Journal)
	if err := space.DeleteRange(ctx, from, to); err != nil {
		return 0, err
	}
	if err := decisions.ForgetRun(ctx, space, last.Height); err != nil {
		return 0, err
	}
	return last.Height, decisions.ForgetRules(ctx, space, last.Epoch)
}
