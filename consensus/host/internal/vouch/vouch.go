package vouch

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
)

// Offer is a member's signed list.
type Offer struct {
	Names     []snapshot.Name
	Signer    consensus.ID
	Signature []byte
}

// Config is what a Topic is made with.
type Config struct {
	Domain   []byte // begins the signed content: what the names stand for, the protocol and the cluster
	NamesMax int
	Self     consensus.ID
	Sign     func(ctx context.Context, content []byte) ([]byte, error) // nil: the replica offers nothing
	Verify   consensus.Verifier
}

// Topic makes and checks the offers of one kind.
type Topic struct {
	config Config
	codec  *canon.Codec
	last   *stm.Var[*Offer]
}

// NewTopic returns a topic that has signed nothing yet.
func NewTopic(c Config) *Topic { return &Topic{c, canon.NewCodec(Offer{}), stm.NewVar[*Offer](nil)} }

func (t *Topic) content(names []snapshot.Name) []byte {
	content := slices.Clone(t.config.Domain)
	for _, n := range names {
		content = append(binary.BigEndian.AppendUint64(content, n.Index), n.ID[:]...)
	}
	return content
}

// Sign returns an encoded offer, or nil without a key or without names. It keeps the last offer: anybody
// may ask, so a request must not cost a signature.
func (t *Topic) Sign(ctx context.Context, names []snapshot.Name) (_ []byte, err error) {
	if t.config.Sign == nil || len(names) == 0 {
		return nil, nil
	}
	offer := t.last.Load(ctx)
	if offer == nil || !slices.Equal(offer.Names, names) {
		offer = &Offer{Names: names, Signer: t.config.Self}
		if offer.Signature, err = t.config.Sign(ctx, t.content(names)); err != nil {
			return nil, ctx.Err() // other members can vouch while the signer is away
		}
		err = stm.Do(ctx, func(tx *stm.Tx) error { t.last.Set(tx, offer); return nil })
	}
	return t.codec.Append(nil, *offer), err
}

// Verify returns an offer and its signer's weight. Both are zero unless the offer is a member's.
func (t *Topic) Verify(members *consensus.Set, raw []byte) (Offer, consensus.Weight) {
	decoded, _ := t.codec.Decode(raw) // nil after an error
	offer, ok := decoded.(Offer)
	i, member := members.Index(offer.Signer)
	if !ok || !member || len(offer.Names) > t.config.NamesMax {
		return Offer{}, 0
	}
	if bad := t.config.Verify([]consensus.Claim{{Author: offer.Signer, Content: t.content(offer.Names), Signature: offer.Signature}}); len(bad) > 0 {
		return Offer{}, 0
	}
	return offer, members.At(i).Weight
}

// Entry is a name and the members that offer it.
type Entry struct {
	snapshot.Name
	Sources []consensus.ID
	Weight  consensus.Weight
}

// Tally is the offered names, in the order in which they first came.
type Tally []Entry

// Add counts the signer's weight for the names of an offer, from a height on.
func (t *Tally) Add(offer Offer, weight consensus.Weight, from uint64) {
	for _, name := range offer.Names {
		if name.Index < from {
			continue
		}
		i := slices.IndexFunc(*t, func(e Entry) bool { return e.Name == name })
		if i < 0 {
			i, *t = len(*t), append(*t, Entry{Name: name})
		}
		if e := &(*t)[i]; !slices.Contains(e.Sources, offer.Signer) {
			e.Sources, e.Weight = append(e.Sources, offer.Signer), e.Weight+weight
		}
	}
}
