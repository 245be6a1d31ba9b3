package host

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
)

// The first byte of a Family's snapshot request.
const (
	askChunks   byte = iota // a request of package snapshot
	askOffer                // two numbers: the asker's height, and 1 for an offer even if the next decision is at hand, or offerOfDigests
	askDecision             // two numbers: a height, and an offset into its decision
)

const decisionPieceBytes = 256 << 10

// snapshotOffer is a member's signed list of its snapshots, or of its recent state digests.
type snapshotOffer struct {
	Names     []snapshot.Name
	Signer    consensus.ID
	Signature []byte
}

// listKind says what the names of an offer stand for. It begins the signed content.
type listKind string

const (
	snapshotList listKind = "synod/snapshots/"
	digestList   listKind = "synod/state digests/"
)

func (k listKind) namesMax() int {
	if k == digestList {
		return stateLagMax + 1
	}
	return streamsMax
}

func (d *factDriver) offerContent(kind listKind, names []snapshot.Name) []byte {
	content := slices.Concat([]byte(string(kind)+d.name+"/"), d.config.Cluster[:])
	for _, n := range names {
		content = append(binary.BigEndian.AppendUint64(content, n.Index), n.ID[:]...)
	}
	return content
}

func numbersRequest(kind byte, first, second uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{kind}, first), second)
}

func (d *factDriver) serveSnapshot(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
	if len(request) == 0 || request[0] > askDecision || request[0] != askChunks && len(request) != 1+8+8 {
		return nil, fmt.Errorf("%w: a snapshot request of %d bytes", ErrMessage, len(request))
	}
	if request[0] == askOffer && binary.BigEndian.Uint64(request[9:]) == offerOfDigests {
		return d.serveDigests(ctx)
	}
	s, decided := d.gossip.streams.Load(ctx), d.gossip.decided.Load(ctx)
	if s == nil {
		return nil, nil
	}
	if request[0] == askOffer && wantsOffer(request, decided) {
		s.noteRequest(ctx, from, decided.last)
	}
	names, err := stm.Query(ctx, s.store.List)
	names = slices.DeleteFunc(names[max(len(names)-streamsMax, 0):], func(n snapshot.Name) bool {
		return n.Index > decided.last || n.Index < decided.first || decided.last-n.Index > uint64(d.config.Keep)+streamAgeLimit
	})
	if len(names) == 0 {
		return nil, err
	}
	if request[0] == askChunks {
		return s.store.Serve(ctx, request[1:], names[0].Index)
	}
	if request[0] == askDecision {
		height, offset := binary.BigEndian.Uint64(request[1:]), binary.BigEndian.Uint64(request[9:])
		raw, err := d.Decision(ctx, height)
		raw = raw[min(offset, uint64(len(raw))):]
		return raw[:min(len(raw), decisionPieceBytes)], err
	}
	if d.config.Sign == nil || !wantsOffer(request, decided) {
		return nil, nil
	}
	return s.signOffer(ctx, s.offer, snapshotList, names)
}

// signOffer returns an encoded offer. It keeps the last one: anybody may ask, so a request must not cost a signature.
func (d *factDriver) signOffer(ctx context.Context, last *stm.Var[*snapshotOffer], kind listKind, names []snapshot.Name) (_ []byte, err error) {
	offer := last.Load(ctx)
	if offer == nil || !slices.Equal(offer.Names, names) {
		offer = &snapshotOffer{names, d.config.Self, d.config.Sign(d.offerContent(kind, names))}
		err = setVar(ctx, last, offer)
	}
	return canon.NewCodec(snapshotOffer{}).Append(nil, *offer), err
}

// wantsOffer reports whether the sender of an askOffer needs a decision that this replica or another
// has pruned.
func wantsOffer(request []byte, decided decidedRange) bool {
	return binary.BigEndian.Uint64(request[1:]) < decided.first-1 || binary.BigEndian.Uint64(request[9:]) != 0
}

// noteRequest records for planRescue that a member needs a snapshot. Other peers cannot cause one.
func (s *streams) noteRequest(ctx context.Context, from consensus.ID, height uint64) {
	if members := s.gossip.members.Load(ctx); members != nil && s.config.Sign != nil {
		if _, member := members.Index(from); member {
			_ = setVar(ctx, s.askedAt, height) // never waits, so it cannot fail
		}
	}
}

// decodeOffer returns an offer and its signer's weight, which is 0 unless the offer is a member's.
func (d *factDriver) decodeOffer(members *consensus.Set, kind listKind, raw []byte) (snapshotOffer, consensus.Weight) {
	decoded, _ := canon.NewCodec(snapshotOffer{}).Decode(raw) // nil after an error
	offer, ok := decoded.(snapshotOffer)
	i, member := members.Index(offer.Signer)
	if !ok || !member || len(offer.Names) > kind.namesMax() {
		return snapshotOffer{}, 0
	}
	if bad := d.config.Verify([]consensus.Claim{{Author: offer.Signer, Content: d.offerContent(kind, offer.Names), Signature: offer.Signature}}); len(bad) > 0 {
		return snapshotOffer{}, 0
	}
	return offer, members.At(i).Weight
}
