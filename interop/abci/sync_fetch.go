package abci

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/interop/abci/internal/provoked"
	"github.com/synodkit/synod/interop/abci/internal/socket"
	"github.com/synodkit/synod/p2p"
)

// syncer fetches and verifies snapshots. No state that it returns rests on less trusted power than needed.
type syncer struct {
	config   *Config
	genesis  *blocks.Genesis
	rules    *blocks.Rules
	blocks   blockstore.Store
	app      *socket.Client
	identity *storeIdentity
	origins  *origins

	trusted  blocks.Validators
	verifier *host.Verifier
	ask      syncAsker

	surveys int                          // that have been made
	spent   map[p2p.PeerID]time.Duration // waiting for each source
}

type source struct {
	peer p2p.PeerID
	key  sign.PublicKey
}

// candidate is a snapshot and the peers that offer it.
type candidate struct {
	snapshot
	id      chain.Hash
	sources []source
	power   int64
	proven  bool // a stateProof stands in for the power of the sources
}

func (c *candidate) peers() (all []p2p.PeerID) {
	for _, s := range c.sources {
		all = append(all, s.peer)
	}
	return all
}

func (s *syncer) needed() int64 { return s.rules.WitnessPower(s.trusted) }

func (s *syncer) enough(power int64) bool { return power >= s.needed() }

func (s *syncer) reject(peer p2p.PeerID, err error) {
	s.config.Report(provoked.Mark(provoked.Snapshot, string(peer), fmt.Errorf("%w: from %s: %w", ErrSnapshot, peer, err)))
}

// survey returns the snapshots that enough validators offer, newest first.
func (s *syncer) survey(ctx context.Context, peers []p2p.PeerID) []*candidate {
	return slices.DeleteFunc(s.collectOffers(ctx, peers, false), func(c *candidate) bool { return !s.enough(c.power) })
}

func (s *syncer) collectOffers(ctx context.Context, peers []p2p.PeerID, untrustedToo bool) (all []*candidate) {
	for i, raw := range askAll(ctx, s.ask, peers, syncRequest{Kind: askOffers}, s.patience(untrustedToo)) {
		if raw == nil { // it may be starting
			continue
		}
		peer := peers[i]
		var o offers
		err := chain.Unmarshal(raw, &o)
		if err == nil {
			err = s.rules.Domain("peer").Verify(o.Key, []byte(peer), o.Signature)
		}
		if err != nil {
			s.config.Report(provoked.Mark(provoked.Offer, string(peer), fmt.Errorf("%w: from %s: forged offer: %w", ErrSnapshot, peer, err)))
		} else if power := s.trusted.Power(o.Key); power > 0 || untrustedToo {
			for _, offered := range o.Snapshots[:min(len(o.Snapshots), offersMax)] {
				all = countOffer(all, offered, source{peer, o.Key}, power)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Compare(b.State.Height, a.State.Height) })
	return all
}

func countOffer(all []*candidate, offered snapshot, by source, power int64) []*candidate {
	id := blocks.Digest(offered)
	i := slices.IndexFunc(all, func(c *candidate) bool { return c.id == id })
	if i < 0 {
		i, all = len(all), append(all, &candidate{snapshot: offered, id: id})
	}
	if c := all[i]; !slices.ContainsFunc(c.sources, func(s source) bool { return s.key == by.key }) {
		c.sources, c.power = append(c.sources, by), c.power+power
	}
	return all
}

// fetch returns the first answer that passes check, and leaves its source first in the list.
func (s *syncer) fetch(ctx context.Context, c *candidate, what string, q syncRequest, check func([]byte) error) ([]byte, error) {
	s.rank(c)
	for range c.sources {
		raw, err := s.askSource(ctx, c.sources[0].peer, q)
		if err == nil {
			err = check(raw)
		}
		if err == nil || ctx.Err() != nil {
			return raw, ctx.Err()
		}
		s.reject(c.sources[0].peer, fmt.Errorf("%s of snapshot %d: %w", what, c.State.Height, err))
		s.spent[c.sources[0].peer] += sourceTurn
		c.sources = append(c.sources[1:], c.sources[0])
	}
	return nil, fmt.Errorf("%w: no peer has a valid %s of snapshot %d", ErrSnapshot, what, c.State.Height)
}

// fetchDecision returns the certified decision of the snapshot's block.
func (s *syncer) fetchDecision(ctx context.Context, c *candidate) ([]byte, error) {
	number := c.State.Epoch
	deciding := c.State.CurrentEpoch()
	if number > 0 && c.State.EpochFirst > c.State.Decision {
		number--
		page, err := s.fetchEpochPage(ctx, c, number, deciding)
		if err != nil {
			return nil, err
		}
		deciding = page[0]
	}
	signers, err := deciding.Hosted(number)
	if err != nil {
		return nil, err
	}
	var unprovable error // no peer is to blame
	decision, err := s.fetch(ctx, c, "proof", syncRequest{Kind: askDecision, Number: c.State.Decision}, func(raw []byte) error {
		proven, err := s.verifier.Decision(signers, raw)
		if err == nil {
			err = s.verifier.CheckEra(s.config.Store, raw)
		}
		if errors.Is(err, host.ErrUnprovable) {
			unprovable, err = err, nil
		} else if err == nil && (proven.Height != c.State.Decision || chain.HashOf(proven.Payloads[0]) != c.State.LastID().PayloadHash()) {
			err = fmt.Errorf("decision %d has another block", proven.Height)
		}
		return err
	})
	if unprovable != nil {
		return nil, fmt.Errorf("%w: state sync: %w", ErrUnsupported, unprovable)
	}
	return decision, err
}

// fetchChunk returns a chunk whose hash enough validators confirm, if they are its sources. An
// application need not verify chunks before it stores them.
func (s *syncer) fetchChunk(ctx context.Context, c *candidate, index uint32) ([]byte, error) {
	q := syncRequest{Kind: askChunk, Number: uint64(c.State.Height), Format: c.Format, Chunk: index}
	confirm := q
	confirm.Kind = askChunkHash
	return s.fetch(ctx, c, fmt.Sprintf("chunk %d", index), q, func(chunk []byte) error {
		if c.proven {
			return nil
		}
		hash, power := chain.HashOf(chunk), s.trusted.Power(c.sources[0].key)
		var dissenters []source
		for i := 1; i < len(c.sources) && !s.enough(power); {
			if theirs, err := s.askSource(ctx, c.sources[i].peer, confirm); err == nil && bytes.Equal(theirs, hash[:]) {
				power, i = power+s.trusted.Power(c.sources[i].key), i+1
			} else { // ask it last from now on: it may be slow
				dissenters = append(dissenters, c.sources[i])
				c.sources = slices.Delete(c.sources, i, i+1)
			}
		}
		c.sources = append(c.sources, dissenters...)
		if !s.enough(power) {
			return fmt.Errorf("its hash %v is confirmed by power %d of %d, want %d", hash, power, s.trusted.Total(), s.needed())
		}
		return nil
	})
}
