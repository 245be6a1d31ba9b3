package service

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// consent is a member's signed Config.KeyRetention and Config.KeysMax. Under a Byzantine protocol no key gets
// more than a correct voter has consented to, or a faulty one could fill every member's memory for a year.
// That limit only rises, so a replayed consent does no harm.
type consent struct {
	author    ID
	retention session.Retention
	signature []byte
}

func (c consent) appendTo(b []byte) []byte {
	b = cbor.AppendBytes(b, []byte(c.author))
	return cbor.AppendBytes(appendRetention(b, c.retention), c.signature)
}

func readConsent(r *cbor.Reader) (c consent) {
	c.author = ID(r.Bytes(wire.NameBytesMax))
	c.retention = readRetention(r)
	c.signature = slices.Clone(r.Bytes(wire.NameBytesMax))
	return c
}

func (c consent) content() []byte {
	c.signature = nil
	return c.appendTo([]byte("synod/service retention/"))
}

func (c consent) valid(k statementSigner) bool {
	return k.verify != nil && len(c.signature) > 0 &&
		len(k.verify([]consensus.Claim{{Author: consensus.ID(c.author), Content: c.content(), Signature: c.signature}})) == 0
}

func appendRetention(b []byte, r session.Retention) []byte {
	return appendUints(b, uint64(r.For), uint64(r.Keys))
}

func readRetention(r *cbor.Reader) session.Retention {
	return session.Retention{For: time.Duration(r.Uint(uint64(session.RetentionMax))), Keys: int(r.Uint(session.KeysMax))}
}

func capRetention(r, limit session.Retention) session.Retention {
	return session.Retention{For: min(r.For, limit.For), Keys: min(r.Keys, limit.Keys)}
}

// consents are those of distinct voters. From format 3 on they are stored as the body of a barrier item,
// which no release can take for an attestation.
type consents []consent

func (all consents) encode() []byte {
	b := cbor.AppendArray(nil, len(all))
	for _, c := range all {
		b = c.appendTo(b)
	}
	return b
}

// decodeConsents does not verify them.
func decodeConsents(raw []byte, voters []Member) (all consents, ok bool) {
	r := cbor.NewReader("consents", raw)
	for range r.List(len(voters), 1) {
		c := readConsent(&r)
		if !hasMember(voters, c.author) || slices.ContainsFunc(all, func(other consent) bool { return other.author == c.author }) {
			return nil, false
		}
		all = append(all, c)
	}
	return all, r.End() == nil
}

// raise returns a limit that also allows what so many voters allow.
func (all consents) raise(limit session.Retention, witnesses int) session.Retention {
	if len(all) == 0 || len(all) < witnesses {
		return limit
	}
	var times []time.Duration
	var keys []int
	for _, c := range all {
		times = append(times, c.retention.For)
		keys = append(keys, c.retention.Keys)
	}
	slices.Sort(times)
	slices.Sort(keys)
	at := len(all) - witnesses
	return session.Retention{For: max(limit.For, times[at]), Keys: max(limit.Keys, keys[at])}
}

// applyConsents ignores a body that is not valid consents.
func (k *attestationKeeper) applyConsents(ctx context.Context, voters []Member, raw []byte) {
	all, ok := decodeConsents(raw, voters)
	if !ok || k.applier.locked.level.format < sharingFormat {
		return
	}
	limit := k.applier.locked.keepAtMost
	raised := all.raise(limit, k.witnesses(len(voters)))
	forged := func(c consent) bool { return !c.valid(k.signer.Load(ctx)) }
	if raised != limit && !slices.ContainsFunc(all, forged) {
		k.applier.setRetentionLimit(ctx, raised)
	}
}

// raiseRetentionLimit precedes a batch with a key. It has the voters' consents ordered, if this member's
// retention is over the limit and they raise that.
func (k *attestationKeeper) raiseRetentionLimit(ctx context.Context) error {
	wanted := k.build.retention
	if !k.traits.Byzantine || k.applier.active.Load(ctx).format < sharingFormat {
		return nil
	}
	limit := k.applier.retentionLimit.Load(ctx)
	if capRetention(wanted, limit) == wanted {
		return nil
	}
	own := k.announcer.ownConsent(ctx)
	body, err := stm.Query(ctx, func(tx *stm.Tx) []byte {
		voters := k.view.voters(tx)
		all, heard := k.announcedConsents(tx, voters, own)
		raised := all.raise(limit, k.witnesses(len(voters)))
		tx.Check(capRetention(wanted, raised) == wanted || heard >= k.quorum(len(voters))) // after a start, the first pings
		if raised == limit {
			return nil
		}
		return all.encode()
	})
	if body != nil {
		_, err = k.submitter.decide(ctx, barrierItem, body)
	}
	return withCertainty(err, false)
}

// announcedConsents also returns the number of voters that answer.
func (k *attestationKeeper) announcedConsents(tx *stm.Tx, voters []ID, own consent) (all consents, heard int) {
	for _, id := range voters {
		last, current := k.announcer.announced(tx, id)
		if !current {
			continue
		}
		heard++
		if id == k.self {
			last.consent = own
		}
		if last.consent.author == id {
			all = append(all, last.consent)
		}
	}
	return all, heard
}
