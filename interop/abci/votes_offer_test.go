package abci

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestTwoRelaysAreAskedForAVoteAndCannotWithholdIt(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	const signers = offersAbove + 1
	c := newCluster(t, tendermint.Protocol(), signers+1)
	c.base.Peers = []string{"withholder0", "withholder1"}
	n := c.start(0, &journal{})
	n.reach(0)
	votes := blocks.VoteSet{}
	var ids []byte
	for i := range signers {
		v := testVote(n.rules, 1+i, blocks.BlockID{Height: 1})
		votes[v.Key] = v
		ids = binary.BigEndian.AppendUint64(ids, v.ShortID())
	}
	answer := func(from p2p.PeerID) int {
		answers, err := n.voting.answerVotes(ctx, from, []blocks.Vote{{Extension: ids}})
		require.NoError(t, err)
		require.Len(t, answers, 1+signers)
		return int(answers[signers])
	}
	for i := range 20 {
		require.Equal(t, voteWanted, answer(p2p.PeerID(fmt.Sprint("public", i))), "a public peer's offer delays nobody")
	}
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(n.links.router.Essential(tx, "withholder0"))
		return nil
	}))
	for i, want := range []int{voteWanted, voteWanted, voteComing} {
		require.Equal(t, want, answer(p2p.PeerID(fmt.Sprint("withholder", i))))
	}

	relay, err := New(c.config(99, serveApp(t, &journal{}), store.NewMemory()))
	require.NoError(t, err)
	relay.voting.votes.Store(ctx, votes)
	sender := relay.voting.newVoteSender("node0", true)
	asker := voteProtocol().Start(ctx, c.visitor("relay")(voteProtocol().Protocol().ID()))
	defer func() { _ = asker.Close() }()
	require.NoError(t, sender.sendBatch(ctx, asker))
	require.Empty(t, n.voting.votes.Load(ctx), "a third relay waits")
	require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(len(sender.unsent(tx, votes)) == signers)
		return nil
	}))
	require.NoError(t, sender.sendBatch(ctx, asker))
	require.Len(t, n.voting.votes.Load(ctx), signers)
	require.Equal(t, voteKnown, answer("late"))

	require.ErrorContains(t, errorOf(n.voting.answerVotes(ctx, "odd", []blocks.Vote{{Extension: ids[1:]}})), "an offer of")
}

func TestNewerVotesDoNotProlongARelaysWait(t *testing.T) {
	sender := new(voting).newVoteSender("peer", true)
	began := time.Unix(1, 0)
	at := func(height int64) blocks.Vote { return blocks.Vote{Block: blocks.BlockID{Height: height}} }
	require.True(t, sender.deferVote(at(1), began))
	require.True(t, sender.deferVote(at(2), began.Add(relayPatience/2)))
	require.False(t, sender.deferVote(at(3), began.Add(relayPatience)))
	sender.sent[at(3).Key] = at(3)
	require.True(t, sender.deferVote(at(4), began.Add(relayPatience)))
}
