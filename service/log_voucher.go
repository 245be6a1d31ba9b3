package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// voucher is a member's signed statement that another replica is a member of their log. A member that
// joins collects them, and shows them to one that was away at the time and would take it for a stranger.
// That one trusts it only as far as it trusts the signer. A voucher is stored and sent as JSON.
type voucher struct {
	Signer    ID     `json:"signer"`
	Address   string `json:"address"` // of the holder
	Epoch     uint64 `json:"epoch"`   // the index of the signer's last change of members
	Signature []byte `json:"signature"`
}

func (v voucher) content(holder ID) []byte {
	return fmt.Appendf(nil, "%q %q %d", holder, v.Address, v.Epoch)
}

func (g *group) voucherDomain() sign.Domain {
	return sign.Domain{Kind: "service voucher", Version: 1, Genesis: g.digest}
}

// vouch answers a wire.Vouch. The signature is empty if this node has no key.
func (g *group) vouch(ctx context.Context, holder ID) ([]byte, error) {
	v := peek(ctx, func(tx *stm.Tx) voucher {
		m, _ := findMember(g.orderer.members(tx), holder)
		return voucher{Signer: g.self, Address: m.Address, Epoch: g.hostStatus(tx).Epoch}
	})
	if !g.traits.Log || v.Address == "" {
		return nil, fmt.Errorf("%w: %s is no member of a log", ErrInvalid, holder)
	}
	if key := g.config.Node.config.Key; !key.IsZero() {
		v.Signature = g.voucherDomain().Sign(key, v.content(holder))
	}
	return json.Marshal(v)
}

// exchangeVouchers follows a ping. It gets the peer's voucher, or shows it the others' in turn if it has
// refused this member. The error is the store's.
func (g *group) exchangeVouchers(ctx context.Context, peer ID, last probe) error {
	id := g.identity.Load(ctx)
	if !g.traits.Log || !id.Joiner {
		return nil
	}
	if errors.Is(last.err, ErrNotMember) && len(id.Vouchers) > 0 {
		limited, cancel := env.WithTimeout(ctx, attemptTimeouts*g.config.Timeout)
		defer cancel()
		raw, err := json.Marshal(id.Vouchers[last.failures%len(id.Vouchers)])
		_ = g.pool.Introduce(limited, peer, raw) // the next ping shows what has come of it
		return err
	}
	if last.err != nil || !last.supported.sparse() || len(id.Vouchers) >= membersMax ||
		slices.ContainsFunc(id.Vouchers, func(v voucher) bool { return v.Signer == peer }) {
		return nil
	}
	var v voucher
	response, err := g.ask(ctx, peer, wire.Request{Op: wire.Vouch, Within: last.patience(g.config.Timeout)})
	if err != nil || json.Unmarshal(response.Body, &v) != nil || v.Signer != peer {
		return nil // it is asked again after the next ping
	}
	return g.changeIdentity(ctx, func(id *identity) { id.Vouchers = append(slices.Clip(id.Vouchers), v) })
}

// acceptVoucher lets the holder report the membership, if a known member has vouched for it after the last
// change that this replica knows.
func (g *group) acceptVoucher(ctx context.Context, holder ID, raw []byte) {
	var v voucher
	if !g.traits.Log || json.Unmarshal(raw, &v) != nil {
		return
	}
	if key, err := publicKeyOf(v.Signer); err != nil || g.voucherDomain().Verify(key, v.content(holder), v.Signature) != nil {
		return
	}
	_ = stm.Do(ctx, func(tx *stm.Tx) error { // the holder shows it again
		if member, _ := g.orderer.lookUp(tx, v.Signer); !member || v.Epoch <= g.hostStatus(tx).Epoch {
			return nil
		}
		return g.host.Get(tx).Log().Introduce(tx, host.LogMember{ID: consensus.ID(holder), Meta: v.Address})
	})
}
