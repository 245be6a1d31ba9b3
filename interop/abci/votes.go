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
	"github.com/synodkit/synod/interop/abci/internal/socket"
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

// voting signs each decided block, and collects the signatures of the others for the commit in the next one.
type voting struct {
	config   *Config
	genesis  *genesis
	rules    *rules
	blocks   blockStore
	view     *chainView
	app      *socket.Client
	conduct  *conduct
	links    *links
	evidence *evidence

	votes     *stm.Var[voteSet]
	verdicts  stm.Var[verdicts] // for the last block
	asked     askedVotes
	signer    *headerSigner  // set by openSigner, before the replica runs
	startedAt stm.Var[int64] // as in blockID.Time
}

// noteStart records when the node has started: see mayBeAbandoned.
func (vt *voting) noteStart(ctx context.Context) { vt.startedAt.Store(ctx, env.Now(ctx).UnixNano()) }

// openSigner reads which header the node's key has signed last.
func (vt *voting) openSigner() (err error) {
	c := vt.config
	vt.signer, err = openSigner(c.Store, c.Key.Public(), vt.genesis.request.ChainId, c.GenerationFile, c.Report)
	return err
}

// held returns the newest verified vote of each validator.
func (vt *voting) held(tx *stm.Tx) voteSet { return vt.votes.Get(tx) }

// agreedPower returns the power of the validators that have the results of s.
func (vt *voting) agreedPower(ctx context.Context, s state) int64 {
	power, _ := vt.votes.Load(ctx).agreement(s)
	return power
}

// compareVotes turns the votes that conflict with held ones into evidence. They need not be verified.
func (vt *voting) compareVotes(ctx context.Context, votes []vote) {
	vt.evidence.findDoubleHeaders(ctx, vt.votes.Load(ctx), votes)
}

// addVotes also forgets those who are no longer validators.
func (vt *voting) addVotes(ctx context.Context, votes ...vote) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		all, known := maps.Clone(vt.votes.Get(tx)), vt.view.State(tx).validatorKeys()
		maps.DeleteFunc(all, func(key sign.PublicKey, _ vote) bool { return !known[key] })
		for _, v := range votes {
			if old := all[v.Key]; v.replaces(old) {
				if v.Block == old.Block { // the application may have judged the first extension
					v.Extension, v.ExtensionSignature = old.Extension, old.ExtensionSignature
				}
				all[v.Key] = v
			}
		}
		vt.votes.Set(tx, all)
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
func (vt *voting) signRaw(content []byte) []byte {
	seed := vt.config.Key.Seed()
	return ed25519.Sign(ed25519.NewKeyFromSeed(seed[:]), content)
}

func (vt *voting) newVote(id blockID) vote {
	return vt.voteWith(id, vt.signRaw(vt.rules.voteContent(id, false)))
}

func (vt *voting) voteWith(id blockID, signature []byte) vote {
	v := vote{Key: vt.config.Key.Public(), Block: id, Signature: signature}
	if id.isHeader() {
		v.Result.Signature = vt.rules.domain("result").Sign(vt.config.Key, v.resultContent())
	}
	return v
}

// safeVote returns this node's vote for a block. It is for nil if the key may have signed another header.
func (vt *voting) safeVote(ctx context.Context, id blockID) (vote, error) {
	if !id.isHeader() {
		return vt.newVote(id), nil
	}
	switch allowed, err := vt.signer.claim(ctx, id); {
	case err != nil:
		return vote{}, err
	case allowed:
		return vt.newVote(id), nil
	}
	return vt.voteWith(id, append(vt.signRaw(vt.rules.voteContent(id, true)), nilMark)), nil
}

// castVote signs a block before it is executed, unless the vote is of no use. Only a vote with an
// extension is sent ahead of its result.
func (vt *voting) castVote(ctx context.Context, w *writer, s state, b block) (v vote, _ error) {
	id := s.idOf(b)
	tooLate := blockID{Height: id.Height, Time: id.Time + int64(vt.config.CommitWait)}
	if s.Validators.power(vt.config.Key.Public()) == 0 || vt.passed(vt.votes.Load(ctx), s.Validators, tooLate) {
		return v, nil
	}
	v, err := vt.safeVote(ctx, id)
	if err != nil || !id.Extended {
		return v, err
	}
	if err := vt.extendVote(&v, s, b); err != nil {
		return v, err
	}
	w.put(ctx, []byte(voteKey), encode(v))
	return v, vt.addVotes(ctx, v)
}

// recastVote repeats the vote for the last block after a start.
func (vt *voting) recastVote(ctx context.Context, tip state) error {
	id := tip.lastID()
	if tip.Last.power(vt.config.Key.Public()) == 0 {
		return nil
	}
	if !id.Extended {
		v, err := vt.safeVote(ctx, id)
		if err != nil {
			return err
		}
		return vt.sendResult(ctx, v, tip)
	}
	v, err := load[vote](vt.blocks, []byte(voteKey))
	if errors.Is(err, store.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return vt.sendResult(ctx, v, tip)
}

// passed reports whether a correct validator has signed a block after the height and time of id.
func (vt *voting) passed(all voteSet, signers validators, id blockID) bool {
	var power int64
	for _, signer := range signers {
		if newest := all[signer.Key].Block; newest.Height > id.Height && newest.Time > id.Time {
			power += signer.Power
		}
	}
	return power >= vt.rules.witnessPower(signers)
}

// awaitsVote reports whether the vote of a validator that keeps up is missing. A stopped one delays a
// single block. A distant one sets the pace, and is therefore not punished for downtime.
func (vt *voting) awaitsVote(all voteSet, signers validators, id blockID) bool {
	for _, signer := range signers {
		newest := all[signer.Key].Block
		age, height := time.Duration(id.Time-max(newest.Time, vt.genesis.state.Time)), max(newest.Height, vt.genesis.state.Height)
		if height == id.Height-1 || height < id.Height && 0 < age && age < vt.config.CommitWait {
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

// commitVotes returns the votes for the commit of the next block, and whether they suffice to propose it.
// After waitEnds a quorum suffices, even if a validator that keeps up is missing.
func (vt *voting) commitVotes(tx *stm.Tx, s state, waitEnds time.Time) (_ []vote, suffice bool) {
	all, id, verdicts, quorum := vt.votes.Get(tx), s.lastID(), vt.verdicts.Get(tx), vt.rules.quorum(s.Last)
	if agreed, _ := all.agreement(s); agreed < quorum {
		return nil, false
	}
	if votes, power := all.tally(s.Last, id, verdicts.accepted); power >= quorum && !vt.rules.withholdsHeader(s, signaturesOf(votes)) {
		return votes, true
	}
	votes, power := all.tally(s.Last, id, verdicts.notRejected)
	return votes, power >= quorum && (!vt.awaitsVote(all, s.Last, id) || env.Reached(tx, waitEnds))
}
