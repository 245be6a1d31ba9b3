package tendermint

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

func rigSigned(m Message) []byte {
	m.Signature = rigSign(fourEqual().At(m.Author%4).ID, m.Content())
	return m.Bytes()
}

// admits reports whether a message is relayed.
func (r *rig) admits(raw []byte) bool {
	before := len(r.relayed())
	r.receive(raw)
	return len(r.relayed()) > before
}

func TestFaultsAreFoundBeforeTheSignature(t *testing.T) {
	proposal := func(author, size int) func(*Message) {
		return func(m *Message) {
			m.Kind, m.Author, m.Block = Proposal, author, make([]byte, size)
			m.Value = valueOf(m.Block)
		}
	}
	for name, x := range map[string]struct {
		change   func(m *Message)
		admitted bool
		blame    error
	}{
		"nothing wrong":    {func(*Message) {}, true, nil},
		"old height":       {func(m *Message) { m.Height = 1 }, false, nil},
		"next height":      {func(m *Message) { m.Height = 3 }, false, nil},
		"far height":       {func(m *Message) { m.Height = 5 }, false, nil},
		"other epoch":      {func(m *Message) { m.Epoch = 2 }, false, host.ErrRefused},
		"no member":        {func(m *Message) { m.Author = 4 }, false, host.ErrRefused},
		"far round":        {func(m *Message) { m.Round = 17 }, false, nil},
		"last of window":   {func(m *Message) { m.Round = 16 }, true, nil},
		"malformed":        {func(m *Message) { m.ValidRound = 1 }, false, host.ErrMessage},
		"vote with block":  {func(m *Message) { m.Block = []byte("b") }, false, host.ErrMessage},
		"not the proposer": {proposal(2, 1), false, host.ErrRefused},
		"another block":    {func(m *Message) { proposal(1, 1)(m); m.Block = []byte("c") }, false, host.ErrRefused},
		"no block":         {proposal(1, 0), false, host.ErrMessage},
		"oversize":         {proposal(1, 5001), false, nil},
		"largest":          {proposal(1, 5000), true, nil},
	} {
		withRig(t, func(r *rig) {
			r.config.Limits.BodyBytes = 5000
			r.start()
			r.advance(1)
			m := Message{Kind: Prevote, Height: 2, ValidRound: NoRound}
			x.change(&m)
			r.verified = 0
			r.Equal(x.admitted, r.admits(rigSigned(m)), name)
			r.Equal(x.admitted, r.verified > 0, name)
			r.ErrorIs(append(r.blamed, nil)[0], x.blame, name)
		})
	}
}

func TestRepetitionAndEquivocation(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		admits := func(author int, block string) bool {
			return r.admits(rigMessages(Prevote, 1, 0, []byte(block), author)[0])
		}
		r.True(admits(2, "a"))
		r.False(admits(2, "a"))
		r.Equal(1, r.verified)
		r.True(admits(2, "b"), "the evidence")
		r.True(admits(0, "c"))
		r.False(admits(2, "c"), "one other may be as faulty")
		r.True(admits(1, "c"))
		r.True(admits(2, "c"), "now a quorum may need it")
	})
}

func TestEarlyMessagesAreAdmittedInTheirTime(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.receive(slices.Concat(rigMessages(Proposal, 2, 0, rigBlock(2), 1), rigMessages(Precommit, 2, 0, rigBlock(2), 0, 1, 2))...)
		r.Zero(r.verified)
		r.advance(1)
		r.Equal(2, r.height())

		r.receive(slices.Concat(rigMessages(Prevote, 3, 10, nil, 0), rigMessages(Precommit, 3, 10, nil, 0))...)
		far := rigMessages(Prevote, 3, 20, nil, 0)[0]
		r.False(r.admits(far), "the one validator ahead may be faulty")
		r.receive(rigMessages(Prevote, 3, 10, nil, 1)...)
		r.Contains(r.relayed(), far)
	})
}

func TestPolkaIsRepeatedWithItsProposal(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		polka := rigMessages(Prevote, 1, 0, rigBlock(1), 0, 1)
		r.receive(slices.Concat(rigMessages(Proposal, 1, 0, rigBlock(1), 0), polka, rigMessages(Prevote, 1, rigSelf, nil, 0, 1))...)
		relayed := r.relayed()
		r.ElementsMatch(polka, relayed[len(relayed)-2:])
	})
}

// Others may be locked on the value of a polka that the validator sees only after its round.
func TestLatePolkaIsProposed(t *testing.T) {
	for name, c := range map[string]struct {
		voters  []int // besides the validator
		restart bool
		want    Round
	}{
		"polka":                   {[]int{0, 1}, false, 0},
		"polka, and then a crash": {[]int{0, 1}, true, 0},
		"too few prevotes":        {[]int{0}, false, NoRound},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.start()
				r.receive(rigMessages(Proposal, 1, 0, rigBlock(1), 0)...)
				r.receive(rigMessages(Prevote, 1, 1, nil, 0, 1)...)
				r.receive(rigMessages(Prevote, 1, 0, rigBlock(1), c.voters...)...)
				r.receive(rigMessages(Prevote, 1, 2, nil, 0, 1)...)
				if c.restart {
					r.sleep(2 * time.Second) // its own prevote syncs the store
					r.start()
				}
				r.receive(rigMessages(Prevote, 1, rigSelf, nil, 0, 1)...)
				sent := r.own()
				i := slices.IndexFunc(sent, func(raw []byte) bool { return decodeContent(raw).Kind == Proposal })
				r.GreaterOrEqual(i, 0, "it has not proposed")
				proposal := decodeContent(sent[i])
				r.Equal(c.want, proposal.ValidRound)
				r.Equal(c.want != NoRound, proposal.Value == valueOf(rigBlock(1)))
			})
		})
	}
}

// After a crash the validator could vote for something else, unless its precommit is durable.
func TestDecisionWaitsForOurOwnPrecommit(t *testing.T) {
	for want, others := range [][]int{{0, 1}, {0, 1, 2}} {
		withRig(t, func(r *rig) {
			r.start()
			r.receive(rigMessages(Proposal, 1, 0, rigBlock(1), 0)...)
			r.NoError(r.disk.Stall(r.ctx, time.Second))
			r.receive(slices.Concat(rigMessages(Prevote, 1, 0, rigBlock(1), 0, 1), rigMessages(Precommit, 1, 0, rigBlock(1), others...))...)
			r.Equal(want, r.height())
			r.sleep(time.Second)
			r.Equal(1, r.height())
		})
	}
}

func TestVotesOfADecidedHeightAreNotVerified(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.App = slowToApply{}
		r.start()
		r.receive(rigDecision(1, rigBlock(1), 0, 1, 2), rigMessages(Prevote, 1, 0, nil, 0)[0])
		r.Equal(3, r.verified)
	})
}

func TestFollowerDecidesFromVotes(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.Sign = nil
		r.start()
		r.receive(slices.Concat(rigMessages(Proposal, 1, 0, rigBlock(1), 0), rigMessages(Precommit, 1, 0, rigBlock(1), 2, 0, 1))...)
		d, err := r.replica.Decision(r.ctx, 1)
		r.NoError(err)
		r.Equal(rigDecision(1, rigBlock(1), 0, 1, 2), d)
		r.Empty(r.own())
	})
}

func TestBadCertificatesAreRefused(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		for i, signers := range [][]int{nil, {0, 1}, {0, 1, 1}, {2, 1, 0}} {
			r.receive(rigDecision(1, rigBlock(1), signers...))
			r.ErrorIs(r.blamed[i], host.ErrRefused)
		}
		r.Zero(r.verified)
		r.Zero(r.height())
	})
}

func TestJournalOfAnEarlierVersionIsReplayed(t *testing.T) {
	heads := slices.Concat([]byte{0}, slices.Concat(rigMessages(Precommit, 1, 0, rigBlock(1), 0, 1, 2)...))
	for _, entries := range [][][]byte{{rigDecision(1, rigBlock(1), 0, 1, 2)}, {rigMessages(Proposal, 1, 0, rigBlock(1), 0)[0], {0}, heads}} {
		withRig(t, func(r *rig) {
			r.start()
			var b store.Batch
			for i, entry := range entries {
				b.Put(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte(keyJournal), 1), uint64(i)), entry)
			}
			ticket, err := r.config.Store.Apply(r.ctx, &b, store.Durable)
			r.NoError(err)
			r.NoError(ticket.Wait(r.ctx))
			r.start()
			r.Equal(1, r.height())
			r.Zero(r.keys(keyJournal))
		})
	}
}

func TestEnvelopeFitsTheHostsReserve(t *testing.T) {
	require.Equal(t, host.EnvelopeBytes, blockHead+accusedMax*accusationLen)
}

func FuzzFormat(f *testing.F) {
	f.Add(rigMessages(Prevote, 1, 0, nil, 0)[0])
	f.Add(rigDecision(1, rigBlock(1), 0, 1, 2))
	f.Add(rigBlock(2))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var released format
		if x, err := released.DecodeFact(raw); err == nil {
			require.Equal(t, raw, released.EncodeFact(x))
		}
		if x, err := released.DecodeBody(raw); err == nil {
			require.Equal(t, raw, released.EncodeBody(x))
		}
		if x, err := released.DecodeDecision(raw); err == nil && len(x.Facts) > 0 {
			require.Equal(t, raw, released.EncodeDecision(x))
			require.Equal(t, x.Height, released.DecisionHeight(raw))
		}
		if x, err := released.DecodeEntry(raw); err == nil && raw[0] == headsEntry {
			require.Equal(t, raw, released.EncodeEntry(x.Facts))
		}
	})
}
