package abci

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

const (
	gossipVotesMax = 1024 // in one message
	voteOverhead   = 440  // the most that a vote has beside its extension

	relayPause    = 10 * time.Millisecond // collects the votes of others into one message
	relayBytesMax = 8 << 10               // more is first announced, since the peer may have it
)

// The answers to a vote. A vote without a signature is an announcement.
const (
	voteKnown  = iota
	voteWanted // it was only announced
	voteEarly  // its signer is no validator at the receiver's height
	voteComing // it was offered, and other relays have been asked for it
)

// voteProtocol sends votes, and gets one answer for each.
func voteProtocol() request.Kind[[]blocks.Vote, []byte] {
	return request.Kind[[]blocks.Vote, []byte]{
		Name: "abci-votes", Version: 1, Within: time.Minute,
		QuestionBytes: blocks.ExtensionBytesMax + gossipVotesMax*voteOverhead, AnswerBytes: gossipVotesMax + 16,
	}
}

func (vt *voting) receiveVotes(ctx context.Context, from p2p.PeerID, votes []blocks.Vote) ([]byte, error) {
	if len(votes) > gossipVotesMax {
		err := fmt.Errorf("abci: %d votes in one message, limit is %d", len(votes), gossipVotesMax)
		return nil, vt.conduct.invalid(ctx, from, voteProtocol().Name, err)
	}
	vt.compareVotes(ctx, votes)
	s, all, fresh, answers := vt.view.Load(ctx), vt.votes.Load(ctx), blocks.VoteSet{}, make([]byte, len(votes))
	known := s.ValidatorKeys()
	for i, v := range votes {
		switch {
		case !v.Replaces(all[v.Key]) || !v.Replaces(fresh[v.Key]):
		case !known[v.Key]:
			if v.Block.Height > s.Height {
				answers[i] = voteEarly
			}
		case vt.mayBeAbandoned(ctx, s, v):
			answers[i] = voteEarly
		case len(v.Signature) == 0:
			answers[i] = voteWanted
		default:
			if err := vt.rules.VerifyVote(v); err != nil {
				err = fmt.Errorf("abci: the vote of %v for block %d: %w", v.Key, v.Block.Height, err)
				return nil, vt.conduct.invalid(ctx, from, voteProtocol().Name, p2p.Unproven(err)) // it may have another genesis
			}
			v.From = from
			fresh[v.Key] = v
		}
	}
	if len(fresh) == 0 {
		return answers, nil
	}
	return answers, vt.addVotes(ctx, slices.Collect(maps.Values(fresh))...)
}

// voteSender sends a peer either this node's votes or those of the others. With a session each, the
// former never wait for the answer to the latter.
type voteSender struct {
	config *Config
	links  *links
	votes  *stm.Var[blocks.VoteSet] // only read

	peer   p2p.PeerID
	relays bool
	sent   map[sign.PublicKey]blocks.Vote // announcements

	deferred map[sign.PublicKey]deferredVote
}

func (vt *voting) newVoteSender(peer p2p.PeerID, relays bool) *voteSender {
	return &voteSender{
		config: vt.config, links: vt.links, votes: vt.votes,
		peer: peer, relays: relays, sent: map[sign.PublicKey]blocks.Vote{}, deferred: map[sign.PublicKey]deferredVote{},
	}
}

func (vt *voting) sendOwnVotes(ctx context.Context, peer p2p.PeerID) error {
	return vt.newVoteSender(peer, false).run(ctx)
}

func (vt *voting) relayVotes(ctx context.Context, peer p2p.PeerID) error {
	return vt.newVoteSender(peer, true).run(ctx)
}

func (s *voteSender) run(ctx context.Context) error {
	asker, err := startSession(ctx, s.links, s.peer, voteProtocol())
	if err != nil {
		return err
	}
	defer func() { _ = asker.Close() }() // the session has failed
	for err == nil {
		err = stm.Do(ctx, func(tx *stm.Tx) error {
			if !slices.Contains(s.config.Network.Connected(tx), s.peer) {
				return p2p.ErrGone
			}
			tx.Check(len(s.unsent(tx, s.votes.Get(tx))) > 0)
			return nil
		})
		if err == nil && s.relays {
			err = env.Sleep(ctx, relayPause)
		}
		if err == nil {
			err = s.sendBatch(ctx, asker)
		}
	}
	return err
}

func keysInOrder[V any](m map[sign.PublicKey]V) []sign.PublicKey {
	return slices.SortedFunc(maps.Keys(m), func(a, b sign.PublicKey) int { return slices.Compare(a[:], b[:]) })
}

// unsent returns the votes for one message.
func (s *voteSender) unsent(tx *stm.Tx, all blocks.VoteSet) (batch []blocks.Vote) {
	size := 0
	self := s.config.Key.Public()
	for _, key := range keysInOrder(all) {
		v := all[key]
		fits := len(batch) < gossipVotesMax && size+len(v.Extension) <= blocks.ExtensionBytesMax
		if fits && s.relays == (key != self) && v.From != s.peer && v.Replaces(s.sent[key]) {
			if d := s.deferred[key]; !v.Replaces(d.Vote) && !env.Reached(tx, d.until) {
				continue
			}
			batch, size = append(batch, v), size+len(v.Extension)+voteOverhead
		}
	}
	return batch
}

func (s *voteSender) sendBatch(ctx context.Context, asker request.Asker[[]blocks.Vote, []byte]) error {
	all := s.votes.Load(ctx)
	maps.DeleteFunc(s.sent, func(key sign.PublicKey, _ blocks.Vote) bool { return all[key].Signature == nil })
	maps.DeleteFunc(s.deferred, func(key sign.PublicKey, _ deferredVote) bool { return all[key].Signature == nil })
	batch, err := stm.Query(ctx, func(tx *stm.Tx) []blocks.Vote { return s.unsent(tx, all) })
	if err != nil {
		return err
	}
	size := 0
	for _, v := range batch {
		size += len(v.Extension) + voteOverhead
	}
	if s.relays && len(all) > offersAbove {
		if batch, err = s.offer(ctx, asker, batch); err != nil {
			return err
		}
	} else if s.relays && size > relayBytesMax {
		for i, v := range batch {
			batch[i] = v.Announcement()
		}
	}
	early := false
	for len(batch) > 0 {
		answers, err := asker.Ask(batch)
		if err != nil {
			return err
		}
		if len(answers) != len(batch) {
			return fmt.Errorf("abci: %d answers to %d votes", len(answers), len(batch))
		}
		var wanted []blocks.Vote
		for i, v := range batch {
			switch {
			case answers[i] == voteEarly:
				early = true
			case answers[i] == voteWanted && v.Signature == nil:
				wanted = append(wanted, all[v.Key])
			default:
				s.sent[v.Key] = v.Announcement()
			}
		}
		batch = wanted
	}
	if early {
		return env.Sleep(ctx, retryPause)
	}
	return nil
}

// mayBeAbandoned reports whether a vote may be for a block that a restart of all nodes has lost. Such a
// vote states no era, and would displace its signer's new ones. All lost blocks are older than this
// process, so the vote for an older block waits until the node has that block.
func (vt *voting) mayBeAbandoned(ctx context.Context, s blocks.State, v blocks.Vote) bool {
	if v.Block.Time > vt.startedAt.Load(ctx) || v.Block.Height < s.Height || v.Block == s.LastID() {
		return false
	}
	era, err := host.StoredEra(vt.config.Store)
	return era > 0 || err != nil
}
