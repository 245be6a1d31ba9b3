package tendermint

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/store"
)

// ErrDataLost says that a validator's store lacks votes that were signed with its key: the store
// was emptied or restored from a backup, or the key is in use elsewhere. The validator could
// contradict those votes, so Run refuses to go on, also after a restart. See [Config].VoteFrom.
var ErrDataLost = errors.New("tendermint: the validator has lost data")

const (
	keyAbstention = "tendermint/abstention"

	wayOut = "make sure that no other process uses this key, then either bring back the latest store " +
		"or set VoteFrom, for one start, to the highest height that any validator has decided plus 3"
)

// abstention is the stored reason why a key must not vote yet.
type abstention struct {
	_        struct{} `cbor:",toarray"`
	Self     []byte
	Lost     uint64 // a height at which the key signed something that the store lacks; 0 if none
	VoteFrom uint64
}

// loadAbstention sets the first height to vote at, or refuses a validator known to have lost data.
func (h *host) loadAbstention(ctx context.Context) error {
	var a abstention
	raw, err := h.config.Store.Get([]byte(keyAbstention))
	if err == nil {
		err = chain.Unmarshal(raw, &a)
	}
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return fmt.Errorf("tendermint: reading %s: %w", keyAbstention, err)
	}
	if consensus.ID(a.Self) != h.config.Self {
		a = abstention{}
	}
	if from := uint64(h.config.VoteFrom); from != 0 && from != a.VoteFrom {
		a.VoteFrom = from
		if err := h.storeAbstention(ctx, a); err != nil {
			return err
		}
	}
	h.voteFrom = Height(a.VoteFrom)
	if h.config.Sign != nil && a.Lost != 0 && a.VoteFrom <= a.Lost {
		return h.dataLost(Height(a.Lost))
	}
	return nil
}

func (h *host) storeAbstention(ctx context.Context, a abstention) error {
	a.Self = []byte(h.config.Self)
	raw, err := chain.Marshal(a)
	if err != nil {
		return err
	}
	var b store.Batch
	b.Put([]byte(keyAbstention), raw)
	return h.write(ctx, &b, store.Durable)
}

func (h *host) dataLost(at Height) error {
	return fmt.Errorf("%w: %v took part in height %d, and its store, at height %d, has no record of that; %s",
		ErrDataLost, h.config.Self, at, h.tip.height, wayOut)
}

// refuse records the loss, so that an automatic restart does not vote either, and returns ErrDataLost.
func (h *host) refuse(ctx context.Context, at Height) error {
	return errors.Join(h.dataLost(at), h.storeAbstention(ctx, abstention{Lost: uint64(at), VoteFrom: uint64(h.voteFrom)}))
}

// checkOwnMessage refuses to go on if a peer sent an unknown message with this validator's signature. A
// message is durable before it is signed, so an intact store knows them all, and no peer can forge one.
func (h *host) checkOwnMessage(ctx context.Context, in incoming) error {
	if !h.validator || len(in.raw) < headBytes || authorOf(in.raw) != h.self {
		return nil
	}
	m, err := DecodeMessage(in.raw)
	if err != nil || m.Epoch != h.tip.epoch || !h.forgotten(m) { // another epoch numbers its validators differently
		return nil
	}
	if bad := h.config.Verify([]consensus.Claim{{Author: h.config.Self, Content: m.Content(), Signature: m.Signature}}); len(bad) > 0 {
		h.config.Blame(ctx, in.from, fmt.Errorf("%w: %v: signature", ErrRefused, m))
		return nil
	}
	return h.refuse(ctx, m.Height)
}

// checkOwnPrecommit does the same for the certificate of a decision that has been checked.
func (h *host) checkOwnPrecommit(ctx context.Context, d Decision) error {
	if h.validator && slices.Contains(d.Certificate.Signers, h.self) && h.forgotten(decodeContent(d.precommit())) {
		return h.refuse(ctx, d.Height)
	}
	return nil
}

// forgotten reports whether m is unknown and of a height at which this validator may still vote.
func (h *host) forgotten(m Message) bool {
	if m.Height <= h.tip.height || m.Height < h.voteFrom {
		return false
	}
	known := h.gate.seen[seat{m.Kind, m.Round, h.self}]
	return m.Height > h.tip.height+1 || !slices.ContainsFunc(known, func(s sighting) bool { return s.of(m) })
}
