package abci

import (
	"context"
	"crypto/ed25519"
	"errors"
	"maps"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// blockID is the signed content of a vote.
type blockID struct {
	_            struct{} `cbor:",toarray"`
	Height, Time int64
	Hash         chain.Hash
	Extended     bool       // the vote has an extension
	Payload      chain.Hash // the hash of the payload; zero before version 2, where Hash is that
}

func (s state) lastID() blockID {
	return s.idOf(block{Height: s.Height, Time: s.Time, hash: s.Hash, payload: s.Extra.Payload})
}

func (s state) idOf(b block) blockID {
	return blockID{Height: b.Height, Time: b.Time, Hash: b.hash, Extended: s.extendsVotes(b.Height), Payload: b.payload}
}

// vote is a validator's signature of a decided block, for the commit in the next one. The votes of
// consensus cannot serve: a validator that is not among the fastest quorum may never cast one.
type vote struct {
	_                             struct{} `cbor:",toarray"`
	Key                           sign.PublicKey
	Block                         blockID
	Signature                     []byte
	Extension, ExtensionSignature []byte
	Result                        voteResult

	from p2p.PeerID
}

// announcement returns the fields by which votes are compared.
func (v vote) announcement() vote {
	return vote{Key: v.Key, Block: v.Block, Result: voteResult{Signed: v.Result.Signed}}
}

func (v vote) replaces(old vote) bool {
	return v.Block.Height > old.Block.Height || v.Block == old.Block && v.Result.Signed > old.Result.Signed
}

// voteSet has the newest verified vote of each validator. It is immutable. Older votes are of no use,
// since a correct validator's next vote shows that their commit has been decided.
type voteSet map[sign.PublicKey]vote

// addVotes also forgets those who are no longer validators.
func (n *Node) addVotes(ctx context.Context, votes ...vote) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		all, known := maps.Clone(n.votes.Get(tx)), n.state.Get(tx).validatorKeys()
		maps.DeleteFunc(all, func(key sign.PublicKey, _ vote) bool { return !known[key] })
		for _, v := range votes {
			if old := all[v.Key]; v.replaces(old) {
				if v.Block == old.Block { // the application may have judged the first extension
					v.Extension, v.ExtensionSignature = old.Extension, old.ExtensionSignature
				}
				all[v.Key] = v
			}
		}
		n.votes.Set(tx, all)
		return nil
	})
}

func (s state) validatorKeys() map[sign.PublicKey]bool {
	keys := map[sign.PublicKey]bool{}
	for _, set := range []validators{s.Last, s.Validators, s.Next} {
		for _, v := range set {
			keys[v.Key] = true
		}
	}
	return keys
}

// signRaw signs bytes in a format of CometBFT, which have no sign.Domain.
func (n *Node) signRaw(content []byte) []byte {
	seed := n.config.Key.Seed()
	return ed25519.Sign(ed25519.NewKeyFromSeed(seed[:]), content)
}

func (n *Node) newVote(id blockID) vote { return n.voteWith(id, n.signRaw(n.voteContent(id, false))) }

func (n *Node) voteWith(id blockID, signature []byte) vote {
	v := vote{Key: n.config.Key.Public(), Block: id, Signature: signature}
	if id.isHeader() {
		v.Result.Signature = n.domain("result").Sign(n.config.Key, v.resultContent())
	}
	return v
}

// safeVote returns this node's vote for a block. It is for nil if the key may have signed another header.
func (n *Node) safeVote(ctx context.Context, id blockID) (vote, error) {
	if !id.isHeader() {
		return n.newVote(id), nil
	}
	switch allowed, err := n.signer.claim(ctx, id); {
	case err != nil:
		return vote{}, err
	case allowed:
		return n.newVote(id), nil
	}
	return n.voteWith(id, append(n.signRaw(n.voteContent(id, true)), nilMark)), nil
}

// castVote signs a block before it is executed, unless the vote is of no use. Only a vote with an
// extension is sent ahead of its result.
func (n *Node) castVote(ctx context.Context, w *writer, s state, b block) (v vote, _ error) {
	id := s.idOf(b)
	tooLate := blockID{Height: id.Height, Time: id.Time + int64(n.config.CommitWait)}
	if s.Validators.power(n.config.Key.Public()) == 0 || n.passed(n.votes.Load(ctx), s.Validators, tooLate) {
		return v, nil
	}
	v, err := n.safeVote(ctx, id)
	if err != nil || !id.Extended {
		return v, err
	}
	if err := n.extendVote(&v, s, b); err != nil {
		return v, err
	}
	w.put(ctx, []byte(voteKey), encode(v))
	return v, n.addVotes(ctx, v)
}

// recastVote repeats the vote for the last block after a start.
func (n *Node) recastVote(ctx context.Context, tip state) error {
	id := tip.lastID()
	if tip.Last.power(n.config.Key.Public()) == 0 {
		return nil
	}
	if !id.Extended {
		v, err := n.safeVote(ctx, id)
		if err != nil {
			return err
		}
		return n.sendResult(ctx, v, tip)
	}
	v, err := load[vote](n.blocks, []byte(voteKey))
	if errors.Is(err, store.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return n.sendResult(ctx, v, tip)
}

// passed reports whether a correct validator has signed a block after the height and time of id.
func (n *Node) passed(all voteSet, signers validators, id blockID) bool {
	var power int64
	for _, signer := range signers {
		if newest := all[signer.Key].Block; newest.Height > id.Height && newest.Time > id.Time {
			power += signer.Power
		}
	}
	return power >= n.witnessPower(signers)
}

// awaitsVote reports whether the vote of a validator that keeps up is missing. A stopped one delays a
// single block. A distant one sets the pace, and is therefore not punished for downtime.
func (n *Node) awaitsVote(all voteSet, signers validators, id blockID) bool {
	for _, signer := range signers {
		newest := all[signer.Key].Block
		age, height := time.Duration(id.Time-max(newest.Time, n.genesis.state.Time)), max(newest.Height, n.genesis.state.Height)
		if height == id.Height-1 || height < id.Height && 0 < age && age < n.config.CommitWait {
			return true
		}
	}
	return false
}

// tally returns one vote for each signer, or the zero vote if it has none that counts.
func (all voteSet) tally(signers validators, id blockID, counts func(sign.PublicKey) bool) (votes []vote, power int64) {
	votes = make([]vote, len(signers))
	for i, signer := range signers {
		if v := all[signer.Key]; v.Block == id && counts(signer.Key) {
			votes[i], power = v, power+signer.Power
		}
	}
	return votes, power
}

// lastVotes returns the votes for the commit of the next block, and whether they suffice to propose it.
func (a *adapter) lastVotes(tx *stm.Tx, s state) (_ []vote, suffice bool) {
	all, id, verdicts, quorum := a.votes.Get(tx), s.lastID(), a.verdicts.Get(tx), a.quorum(s.Last)
	if agreed, _ := all.agreement(s); agreed < quorum {
		return nil, false
	}
	if votes, power := all.tally(s.Last, id, verdicts.accepted); power >= quorum && !a.withholdsHeader(s, signaturesOf(votes)) {
		return votes, true
	}
	votes, power := all.tally(s.Last, id, verdicts.notRejected)
	return votes, power >= quorum && (!a.awaitsVote(all, s.Last, id) || env.Reached(tx, a.committedAt.Get(tx).Add(a.config.CommitWait)))
}
