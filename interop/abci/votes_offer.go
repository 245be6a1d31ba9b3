package abci

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// A relay first offers votes by their short IDs, and the receiver asks two relays for each. An offer is
// a single vote without a key, whose extension lists the IDs. It gets one answer, and one more for each
// ID.
const (
	offersAbove   = 8 // validators; with fewer, the copies cost less than the round trip
	shortIDBytes  = 8
	relaysPerVote = 2
	relayPatience = 300 * time.Millisecond // after which the other relays send a vote that is still missing
	askedVotesMax = 4 * gossipVotesMax     // that are remembered; then all are forgotten
)

// askedVotes counts the trusted relays that have been asked for each short ID. Other peers do not
// count, since anybody can predict an ID and offer it without having the vote.
type askedVotes = stm.Var[persist.Trie[uint64, int]]

// answerVotes answers a question of voteProtocol.
func (vt *voting) answerVotes(ctx context.Context, from p2p.PeerID, votes []blocks.Vote) ([]byte, error) {
	if len(votes) != 1 || votes[0].Key != (sign.PublicKey{}) {
		return vt.receiveVotes(ctx, from, votes)
	}
	ids := votes[0].Extension
	if len(ids)%shortIDBytes != 0 || len(ids) > gossipVotesMax*shortIDBytes {
		err := fmt.Errorf("abci: an offer of %d bytes, want at most %d IDs of %d bytes", len(ids), gossipVotesMax, shortIDBytes)
		return nil, vt.conduct.invalid(ctx, from, voteProtocol().Name, err)
	}
	known := map[uint64]bool{}
	for _, v := range vt.votes.Load(ctx) {
		known[v.ShortID()] = true
	}
	trusted := vt.links.trusted(ctx, from)
	return stm.Query(ctx, func(tx *stm.Tx) []byte {
		asked := vt.asked.Get(tx)
		if asked.Len() > askedVotesMax {
			asked = persist.Trie[uint64, int]{}
		}
		answers := []byte{voteKnown}
		for raw := range slices.Chunk(ids, shortIDBytes) {
			id := binary.BigEndian.Uint64(raw)
			switch relays, _ := asked.Get(id); {
			case known[id]:
				answers = append(answers, voteKnown)
			case relays < relaysPerVote:
				asked = asked.Set(id, relays+1)
				answers = append(answers, voteWanted)
			default:
				answers = append(answers, voteComing)
			}
		}
		if trusted {
			vt.asked.Set(tx, asked)
		}
		return answers
	})
}

// deferredVote is the announcement of a vote that the peer expects from other relays.
type deferredVote struct {
	blocks.Vote
	until time.Time
}

// offer returns the votes of a batch that the peer has to be sent now.
func (s *voteSender) offer(ctx context.Context, asker request.Asker[[]blocks.Vote, []byte], batch []blocks.Vote) (wanted []blocks.Vote, _ error) {
	var ids []byte
	for _, v := range batch {
		ids = binary.BigEndian.AppendUint64(ids, v.ShortID())
	}
	answers, err := asker.Ask([]blocks.Vote{{Extension: ids}})
	if err != nil {
		return nil, err
	}
	if len(answers) != 1+len(batch) {
		return nil, fmt.Errorf("abci: %d answers to an offer of %d votes, want %d", len(answers), len(batch), 1+len(batch))
	}
	for i, v := range batch {
		answer := answers[1+i]
		if answer == voteKnown {
			s.sent[v.Key] = v.Announcement()
		} else if answer != voteComing || !s.deferVote(v, env.Now(ctx)) {
			wanted = append(wanted, v)
		}
	}
	return wanted, nil
}

// deferVote leaves a vote to other relays, and returns false once their time is up. A vote inherits
// the deadline of one that may still be missing, or no deadline would pass in a fast chain.
func (s *voteSender) deferVote(v blocks.Vote, now time.Time) bool {
	d := s.deferred[v.Key]
	if !d.Replaces(s.sent[v.Key]) {
		d.until = now.Add(relayPatience)
	}
	d.Vote = v.Announcement()
	s.deferred[v.Key] = d
	return now.Before(d.until)
}
