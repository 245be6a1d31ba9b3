package abci

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// At an upgrade, the old release refuses a block in FinalizeBlock, and the new one migrates its state in
// the same call. It may be unable to answer any other call before that, and under CometBFT it gets none.
// So the node stores all that it needs to begin with FinalizeBlock at its next start.

// ballot is this node's vote for a block, and its application's verdicts on the extensions of the others.
// It is the format of blockstore.RefusedKey.
type ballot struct {
	_   struct{}    `cbor:",toarray"`
	Own blocks.Vote // only Key and Block if no vote was cast

	// All validators restart at an upgrade. Without the verdicts, every proposer would pass on a rejected
	// extension, and an application that trusts VerifyVoteExtension would never get another block.
	Verdicts verdicts

	// The others send their votes again after the upgrade, and a faulty one may send another extension.
	// Judged is nil until the ballot is stored.
	Judged extensionHashes
}

// extensionHashes identifies the extension that a stored verdict is about.
type extensionHashes map[sign.PublicKey]chain.Hash

// hashJudged returns the hashes of the held extensions that a ballot has a verdict on.
func (vt *voting) hashJudged(ctx context.Context, cast ballot) extensionHashes {
	held, hashes := vt.votes.Load(ctx), extensionHashes{}
	for key := range cast.Verdicts {
		if v := held[key]; v.Block == cast.Own.Block { // or its signer has gone on to a later block
			hashes[key] = chain.HashOf(v.Extension)
		}
	}
	return hashes
}

// covers reports whether the verdict on a vote's signer is about that vote's extension. It always is if
// the verdict was given since the start, because addVotes keeps the first extension.
func (hs extensionHashes) covers(v blocks.Vote) bool {
	return hs == nil || hs[v.Key] == chain.HashOf(v.Extension)
}

// noteRefusal stores a block that FinalizeBlock has refused. The host applies a decision whose payload is
// stored before it has anything prepared or validated.
func (x *executor) noteRefusal(ctx context.Context, s blocks.State, payload []byte, cast ballot) error {
	w := x.blocks.Writer()
	if cast.Own.Block.Extended { // it comes first, so that no crash leaves the payload without it
		if cast.Judged == nil {
			cast.Judged = x.voting.hashJudged(ctx, cast)
		}
		w.Put(ctx, []byte(blockstore.RefusedKey), blocks.Encode(cast))
	}
	w.Put(ctx, blockstore.KeyOf(blockstore.PayloadKeys, s.Decision), payload)
	return w.Flush(ctx, store.Durable)
}

// forgetRefusedBlock deletes the payload of a decision after tip. A new era begins at the last executed
// block, and the nodes would fork if only some of their copies had the next one.
func forgetRefusedBlock(ctx context.Context, st store.Store, tip blocks.State) error {
	w := blockstore.Store{Store: st}.Writer()
	w.Batch.Delete(blockstore.KeyOf(blockstore.PayloadKeys, tip.Decision+1))
	return w.Flush(ctx, store.Durable)
}

// voteOnce casts this node's vote for a decided block, and has the application judge the extensions of
// the others. If FinalizeBlock has refused the block before, it repeats the stored ballot instead.
func (vt *voting) voteOnce(ctx context.Context, s blocks.State, b blocks.Block) (ballot, error) {
	blank := blocks.Vote{Key: vt.config.Key.Public(), Block: s.IDOf(b)}
	switch stored, found, err := vt.storedBallot(blank); {
	case err != nil:
		return ballot{}, err
	case found && stored.signed(): // the node may have stopped before the vote had reached its peers
		return stored, vt.addVotes(ctx, stored.Own)
	case found:
		return stored, nil
	}
	own, err := vt.castVote(ctx, s, b)
	if err != nil {
		return ballot{}, err
	}
	cast := ballot{Own: own}
	if !cast.signed() {
		cast.Own = blank
	}
	cast.Verdicts, err = vt.verifyExtensions(ctx, s, b)
	return cast, err
}

// storedBallot returns the ballot with the key and block of a vote. The store may have another one if it is
// a copy of another validator's, or if a new era has abandoned the block.
func (vt *voting) storedBallot(of blocks.Vote) (_ ballot, found bool, _ error) {
	if !of.Block.Extended {
		return ballot{}, false, nil
	}
	stored, err := blockstore.Load[ballot](vt.blocks, []byte(blockstore.RefusedKey))
	if errors.Is(err, store.ErrNotFound) {
		return ballot{}, false, nil
	}
	return stored, stored.Own.Key == of.Key && stored.Own.Block == of.Block, err
}

func (b ballot) signed() bool { return len(b.Own.Signature) > 0 }
