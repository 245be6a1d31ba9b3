package abci

import (
	"context"
	"errors"
	"fmt"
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
	Extended     bool // the vote has an extension
}

func (s state) lastID() blockID { return s.idOf(block{Height: s.Height, Time: s.Time, hash: s.Hash}) }

func (s state) idOf(b block) blockID {
	return blockID{Height: b.Height, Time: b.Time, Hash: b.hash, Extended: s.extendsVotes(b.Height)}
}

// vote is a validator's signature of a decided block, for the commit in the next one. The votes of
// consensus cannot serve: a validator that is not among the fastest quorum may never cast one.
type vote struct {
	_                             struct{} `cbor:",toarray"`
	Key                           sign.PublicKey
	Block                         blockID
	Signature                     []byte
	Extension, ExtensionSignature []byte

	from p2p.PeerID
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
			if v.Block.Height > all[v.Key].Block.Height {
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

func (n *Node) newVote(id blockID) vote {
	return vote{Key: n.config.Key.Public(), Block: id, Signature: n.domain("commit").Sign(n.config.Key, encode(id))}
}

// castVote signs a block before it is executed, so that the vote travels meanwhile.
func (n *Node) castVote(ctx context.Context, w *writer, s state, b block) error {
	id := s.idOf(b)
	tooLate := blockID{Height: id.Height, Time: id.Time + int64(n.config.CommitWait)}
	if s.Validators.power(n.config.Key.Public()) == 0 || n.passed(n.votes.Load(ctx), s.Validators, tooLate) {
		return nil
	}
	v := n.newVote(id)
	if id.Extended {
		if err := n.extendVote(&v, s, b); err != nil {
			return err
		}
		w.put(ctx, []byte(voteKey), encode(v))
	}
	return n.addVotes(ctx, v)
}

// recastVote repeats the vote for the last block after a start.
func (n *Node) recastVote(ctx context.Context, tip state) error {
	id := tip.lastID()
	if tip.Last.power(n.config.Key.Public()) == 0 {
		return nil
	}
	if !id.Extended {
		return n.addVotes(ctx, n.newVote(id))
	}
	v, err := load[vote](n.blocks, []byte(voteKey))
	if errors.Is(err, store.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return n.addVotes(ctx, v)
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
	if votes, power := all.tally(s.Last, id, verdicts.accepted); power >= quorum {
		return votes, true
	}
	votes, power := all.tally(s.Last, id, verdicts.notRejected)
	return votes, power >= quorum && (!a.awaitsVote(all, s.Last, id) || env.Reached(tx, a.committedAt.Get(tx).Add(a.config.CommitWait)))
}

// explainVotes returns a clause for the report of a stall if the next block lacks its commit.
func (n *Node) explainVotes(ctx context.Context) string {
	s := n.state.Load(ctx)
	_, power := n.votes.Load(ctx).tally(s.Last, s.lastID(), n.verdicts.Load(ctx).notRejected)
	if !s.needsCommit() || power >= n.quorum(s.Last) {
		return ""
	}
	return fmt.Sprintf("; block %d is signed by power %d of %d, want %d", s.Height, power, s.Last.total(), n.quorum(s.Last))
}
