package host

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// fetchedStream is a verified snapshot that waits to be installed.
type fetchedStream struct {
	at       tip
	decision []byte
}

// vouchedSnapshot is a snapshot and the members that offer it.
type vouchedSnapshot struct {
	snapshot.Name
	sources []consensus.ID
	weight  consensus.Weight
}

// fetchSnapshot fetches, whenever the height stands still, the state digests or the snapshot that
// the replica may be waiting for.
func (d *factDriver) fetchSnapshot(ctx context.Context, ask AskSnapshot) error {
	s, err := stm.Query(ctx, func(tx *stm.Tx) *streams {
		tx.Check((d.gossip.streams.Get(tx) != nil || d.gossip.digests.wanted.Get(tx)) && d.members(tx) != nil)
		return d.gossip.streams.Get(tx)
	})
	if err != nil {
		return err
	}
	height := d.gossip.decided.Load(ctx).last
	if err := env.Sleep(ctx, max(d.config.Pace.First, time.Second)); err != nil {
		return err
	}
	limited := func(ctx context.Context, source consensus.ID, request []byte) ([]byte, error) {
		ctx, cancel := env.WithTimeout(ctx, snapshotTimeout)
		defer cancel()
		return ask(ctx, source, request)
	}
	if d.gossip.decided.Load(ctx).last == height {
		err = d.fetchDigests(ctx, limited)
	}
	if err != nil || s == nil {
		return err
	}
	return s.fetchIfPruned(ctx, limited, height)
}

// fetchIfPruned asks a member, if the replica is still at a height, whether the next decision has been
// pruned. If so it fetches a snapshot that a correct member must have signed.
func (s *streams) fetchIfPruned(ctx context.Context, ask AskSnapshot, height uint64) error {
	if s.gossip.decided.Load(ctx).last != height {
		return setVar(ctx, s.waiting, "")
	}
	found, ok := s.survey(ctx, ask, height)
	if !ok {
		return nil
	}
	if err := setVar(ctx, s.waiting, fmt.Sprintf("the snapshot of height %d", found.Index)); err != nil {
		return err
	}
	fetched, err := s.fetchFromAny(ctx, ask, found)
	if failure := storeFailure(s.config.Store, err); failure != nil {
		return errors.Join(failure, setVar(ctx, s.gossip.failed, failure))
	}
	if err != nil {
		return setVar(ctx, s.waiting, fmt.Sprintf("the snapshot of height %d (%v)", found.Index, err))
	}
	if err := setVar(ctx, s.fetched, fetched); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(s.height(tx) >= found.Index || s.gossip.streams.Get(tx) != s)
		s.waiting.Set(tx, "")
		return nil
	})
}

// survey collects offers until enough members vouch for one snapshot above a height. A snapshot
// whose transfer has begun was vouched for then, and is preferred.
func (s *streams) survey(ctx context.Context, ask AskSnapshot, height uint64) (vouchedSnapshot, bool) {
	members := s.trusted(ctx)
	enough := s.enough(members)
	var offered []vouchedSnapshot
	var pruned uint64 // 1 once a member has said so
	for _, i := range env.Rand(ctx).Perm(members.Len()) {
		if members.At(i).ID == s.config.Self {
			continue
		}
		raw, _ := ask(ctx, members.At(i).ID, numbersRequest(askOffer, height, pruned)) // no answer is no offer
		offer, weight := s.decodeOffer(members, snapshotList, raw)
		if weight == 0 && pruned == 0 {
			break
		}
		pruned, offered = 1, countOffer(offered, offer, weight, height+1)
	}
	begun, _ := stm.Query(ctx, s.store.Begun) // it does not wait
	slices.SortStableFunc(offered, func(a, b vouchedSnapshot) int { return cmp.Compare(b.Index, a.Index) })
	i := slices.IndexFunc(offered, func(v vouchedSnapshot) bool { return v.Name == begun && v.Name != s.failed })
	if i < 0 {
		i = slices.IndexFunc(offered, func(v vouchedSnapshot) bool { return v.weight >= enough })
	}
	if i >= 0 {
		return offered[i], true
	}
	if len(offered) > 0 {
		_ = setVar(ctx, s.waiting, fmt.Sprintf("members of weight %d to offer the same snapshot", enough)) // it does not wait
	}
	return vouchedSnapshot{}, false
}

// enough is the weight that includes a correct member.
func (d *factDriver) enough(members *consensus.Set) consensus.Weight {
	if d.traits.Byzantine {
		return consensus.OneThird(members.Total())
	}
	return 1
}

// trusted returns the validators whose offers count.
func (s *streams) trusted(ctx context.Context) *consensus.Set {
	if s.config.SnapshotTrust != nil {
		if set, _ := stm.Query(ctx, s.config.SnapshotTrust); set != nil { // nil if ctx has ended
			return set
		}
	}
	return s.gossip.members.Load(ctx)
}

// countOffer adds the signer's weight to the names of an offer, from a height on.
func countOffer(offered []vouchedSnapshot, offer snapshotOffer, weight consensus.Weight, from uint64) []vouchedSnapshot {
	for _, name := range offer.Names {
		if name.Index < from {
			continue
		}
		i := slices.IndexFunc(offered, func(v vouchedSnapshot) bool { return v.Name == name })
		if i < 0 {
			i, offered = len(offered), append(offered, vouchedSnapshot{Name: name})
		}
		if v := &offered[i]; !slices.Contains(v.sources, offer.Signer) {
			v.sources, v.weight = append(v.sources, offer.Signer), v.weight+weight
		}
	}
	return offered
}

// fetchFromAny tries each source twice, since the first attempt may continue another's wrong chunks.
func (s *streams) fetchFromAny(ctx context.Context, ask AskSnapshot, v vouchedSnapshot) (fetched *fetchedStream, err error) {
	received := func(tx *stm.Tx) uint64 { n, _ := s.store.Receiving(tx); return n }
	before, _ := stm.Query(ctx, received) // it does not wait
	for attempt := range 2 * len(v.sources) {
		from := func(ctx context.Context, request []byte) ([]byte, error) {
			return ask(ctx, v.sources[attempt/2], request)
		}
		if fetched, err = s.fetchFrom(ctx, from, v.Name); err == nil {
			return fetched, nil
		}
	}
	if after, _ := stm.Query(ctx, received); after <= before {
		s.failed = v.Name
	}
	return nil, err
}

func (s *streams) fetchFrom(ctx context.Context, ask snapshot.Ask, name snapshot.Name) (*fetchedStream, error) {
	stored, err := s.store.FetchNamed(ctx, name, func(ctx context.Context, request []byte) ([]byte, error) {
		return ask(ctx, append([]byte{askChunks}, request...))
	})
	if err != nil {
		return nil, err
	}
	defer stored.Release(ctx)
	var raw []byte
	for more := true; more && len(raw) <= decisionBytesMax; {
		piece, err := ask(ctx, numbersRequest(askDecision, name.Index, uint64(len(raw))))
		if err != nil {
			return nil, err
		}
		raw, more = append(raw, piece...), len(piece) == decisionPieceBytes
	}
	meta, at, err1 := decodeStreamMeta(stored.Meta)
	before, err2 := decodeTip(meta.Before)
	d, err3 := s.family.decodeDecision(raw)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	padded := s.family.proves == nil && len(d.Facts)+len(d.Proof) > 0
	if d.Height != at.height || d.Epoch != before.epoch || !bytes.Equal(bodiesDigest(d), meta.Bodies) || padded {
		return nil, fmt.Errorf("%w: decision %d is not that of the snapshot", ErrRefused, d.Height)
	}
	if s.family.proves != nil {
		err = s.family.verifyDecision(before.validators(), d, s.config.Verify)
	}
	return &fetchedStream{at, raw}, err
}
