package host

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// This file implements Config.CompareSnapshots. After each snapshot a replica asks the members for their
// offers, and keeps the newest of each. An offer is signed, so it proves the same wherever it comes from.

// offerRequest is the second number of an askOffer. Its lower half is the purpose. Its upper half is 0, or
// one more than the index of the member whose offer is wanted, for a peer that answers in that member's place.
// v0.10.0 answers each of them with its own offer.
type offerRequest uint64

// The purposes beside offerOfDigests.
const (
	offerToFetch   = 1
	offerToCompare = 3 // the asker needs no snapshot, so none is taken for it
)

const (
	// collectTurn is how long collectOffers goes on asking, since its task also fetches snapshots.
	collectTurn = time.Second
	// collectPauseMax is the longest pause before a member that lags or is down is asked again.
	collectPauseMax = time.Minute
)

func newOfferRequest(purpose uint32, members *consensus.Set, signer consensus.ID) uint64 {
	index, _ := members.Index(signer)
	return uint64(index+1)<<32 | uint64(purpose)
}

func offerRequestOf(request []byte) offerRequest {
	return offerRequest(binary.BigEndian.Uint64(request[9:]))
}

func (q offerRequest) purpose() uint32 { return uint32(q) }

// signer returns the member whose offer is wanted, or "" if any will do.
func (q offerRequest) signer(members *consensus.Set) consensus.ID {
	if number := uint64(q >> 32); number > 0 && number <= uint64(members.Len()) {
		return members.At(int(number - 1)).ID
	}
	return ""
}

// surveyRequest returns what survey asks a member. The first request names no signer, because any second
// number but 0 would get an offer although nothing is pruned.
func (s *snapshotExchange) surveyRequest(members *consensus.Set, member consensus.ID, height, pruned uint64) []byte {
	if pruned != 0 && s.config.CompareSnapshots {
		return numbersRequest(askOffer, height, newOfferRequest(offerToFetch, members, member))
	}
	return numbersRequest(askOffer, height, pruned)
}

// signedOffers has the newest offer of each other member.
type signedOffers struct {
	all         stm.Var[map[consensus.ID]keptOffer] // replaced, never changed
	witnessed   stm.Var[witnessedSnapshot]
	neededUntil stm.Var[time.Duration] // witnessedKept after a peer last needed a snapshot, on the monotonic clock

	// These belong to the task that fetches.
	newest snapshot.Name // of this replica's snapshots, at the last collection
	due    time.Duration // when to ask again for that one, on the monotonic clock
	pause  time.Duration
}

type keptOffer struct {
	raw     []byte
	names   []snapshot.Name
	differs uint64 // the newest height that was compared, if the snapshots differed there; otherwise 0
}

// height returns that of the newest snapshot, or 0.
func (o keptOffer) height() (height uint64) {
	for _, name := range o.names {
		height = max(height, name.Index)
	}
	return height
}

// comparedWith returns the offer with the verdict of the newest height that is also in own. Without one
// the last verdict stands, so that the warning does not flicker while a member lags.
func (o keptOffer) comparedWith(own []snapshot.Name) keptOffer {
	for _, ours := range slices.Backward(own) {
		if slices.Contains(o.names, ours) {
			o.differs = 0
			break
		}
		if slices.ContainsFunc(o.names, func(theirs snapshot.Name) bool { return theirs.Index == ours.Index }) {
			o.differs = ours.Index
			break
		}
	}
	return o
}

// collectOffers asks the members whose offers are older than this replica's newest snapshot.
func (s *snapshotExchange) collectOffers(ctx context.Context, k *snapshot.Keeper, ask AskSnapshot) {
	own, members, clock, signed := stm.Peek(ctx, k.List), s.gossip.members.Load(ctx), env.ClockOf(ctx), &s.signed
	if len(own) == 0 || members == nil {
		return
	}
	if newest := own[len(own)-1]; newest != signed.newest {
		signed.newest, signed.due, signed.pause = newest, 0, 0
	}
	began := clock.Elapsed()
	if began < signed.due {
		return
	}
	all := map[consensus.ID]keptOffer{}
	for _, m := range members.Members() { // former members are forgotten
		if offer, ok := signed.all.Load(ctx)[m.ID]; ok {
			all[m.ID] = offer
		}
	}
	for _, member := range heavyFirst(ctx, members, nil, s.config.Self) {
		if all[member].height() >= signed.newest.Index {
			continue
		}
		if clock.Elapsed() > began+collectTurn {
			break
		}
		raw, _ := ask(ctx, member, numbersRequest(askOffer, 0, newOfferRequest(offerToCompare, members, member))) // no answer is no offer
		offer, weight := s.offers.Verify(members, raw)
		kept := all[offer.Signer]
		// Any peer can repeat an old offer, which must not replace a newer one.
		if got := (keptOffer{raw, offer.Names, kept.differs}); weight > 0 && offer.Signer != s.config.Self && got.height() >= kept.height() {
			all[offer.Signer] = got
		}
	}
	for member, offer := range all {
		all[member] = offer.comparedWith(own)
	}
	signed.all.Store(ctx, all)
	signed.due, signed.pause = clock.Elapsed()+signed.pause, min(2*signed.pause+collectTurn, collectPauseMax)
}

// relay returns another member's offer if the peer asks for that, or if this replica is no member. It returns
// only one that names a snapshot in own, since the peer will ask here for the chunks. Otherwise it returns nil.
func (s *snapshotExchange) relay(ctx context.Context, q offerRequest, own []snapshot.Name) []byte {
	if s.config.CompareSnapshots && q.purpose() != offerToCompare {
		s.signed.neededUntil.Store(ctx, env.ClockOf(ctx).Elapsed()+witnessedKept)
	}
	all, members := s.signed.all.Load(ctx), s.gossip.members.Load(ctx)
	if len(all) == 0 || members == nil {
		return nil
	}
	if kept := s.witnessed(ctx, own); q.purpose() != offerToCompare && slices.Contains(own, kept.name) {
		all = kept.offers // newer ones may name no snapshot with enough weight
	}
	useful := func(member consensus.ID) bool {
		return slices.ContainsFunc(all[member].names, func(name snapshot.Name) bool { return slices.Contains(own, name) })
	}
	if wanted := q.signer(members); useful(wanted) {
		return all[wanted].raw
	}
	if s.config.hasKey() && s.isMember(ctx, s.config.Self) {
		return nil
	}
	for _, member := range heavyFirst(ctx, members, nil, s.config.Self) { // in random order, so that repeated requests get all
		if useful(member) {
			return all[member].raw
		}
	}
	return nil
}

// conflict returns Status.SnapshotConflict.
func (o *signedOffers) conflict(tx *stm.Tx, members *consensus.Set) string {
	all := o.all.Get(tx)
	var differing []string
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if _, member := members.Index(id); member && all[id].differs > 0 {
			differing = append(differing, fmt.Sprintf("%v at height %d", id, all[id].differs))
		}
	}
	if len(differing) == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d members sign other snapshots than this replica has saved, so their states or their encodings differ: %s",
		len(differing), members.Len(), strings.Join(differing, ", "))
}
