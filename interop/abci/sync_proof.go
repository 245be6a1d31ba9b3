package abci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
)

// stateProof shows the state after a block without a connection to any validator. It is the next
// block, which has the digest of that state, and the commit of that block.
type stateProof struct {
	_          struct{} `cbor:",toarray"`
	Payload    []byte
	Signatures [][]byte
}

// proveState returns an empty answer while there is no proof.
func (srv *syncServer) proveState(height int64) []byte {
	next, _, _, err1 := srv.blocks.BlockAt(height + 1)
	second, _, _, err2 := srv.blocks.BlockAt(height + 2)
	if cmp.Or(err1, err2) != nil || next.Commit == nil {
		return nil
	}
	return blocks.Encode(stateProof{Payload: blocks.Encode(next), Signatures: second.Commit.Signatures})
}

// verifyState checks all of a state but its decision, which fetchDecision does.
func (s *syncer) verifyState(at blocks.State, raw []byte) error {
	var proof stateProof
	if err := chain.Unmarshal(raw, &proof); err != nil {
		return err
	}
	next, err := blocks.DecodeBlock(proof.Payload)
	if err != nil {
		return err
	}
	if next.Commit == nil || next.Commit.State != at.BlockDigest() || len(at.Reported) > 0 {
		return errors.New("the next block confirms another state")
	}
	next.Hash = at.HashOf(s.genesis.Request.ChainId, next)
	id := at.IDOf(next)
	return s.rules.VerifySignatures(id, at.Validators, id.WithoutNil(proof.Signatures), s.trusted, s.needed())
}

// surveyProven returns the snapshots of the configured peers whose states trusted validators have signed.
// Only the application can check their chunks, so a peer that merely connects is not asked.
func (s *syncer) surveyProven(ctx context.Context, connected []p2p.PeerID) []*candidate {
	chosen := slices.DeleteFunc(slices.Clone(connected), func(peer p2p.PeerID) bool {
		return !slices.ContainsFunc(s.config.Peers, func(address string) bool { return strings.HasSuffix("/"+address, "/"+string(peer)) })
	})
	all := s.collectOffers(ctx, chosen, true)
	slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Compare(len(b.sources), len(a.sources)) })
	return slices.DeleteFunc(all, func(c *candidate) bool {
		c.proven = slices.ContainsFunc(c.sources, func(by source) bool { return s.proves(ctx, by.peer, c.State) })
		return !c.proven
	})
}

func (s *syncer) proves(ctx context.Context, peer p2p.PeerID, at blocks.State) bool {
	ctx, cancel := env.WithTimeout(ctx, s.patience(true))
	defer cancel()
	raw, err := s.ask(ctx, peer, syncRequest{Kind: askStateProof, Number: uint64(at.Height)})
	if err != nil || len(raw) == 0 {
		return false
	}
	if err = s.verifyState(at, raw); err != nil {
		s.reject(peer, fmt.Errorf("state of snapshot %d: %w", at.Height, err))
	}
	return err == nil
}
