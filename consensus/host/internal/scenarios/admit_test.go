package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
)

func toyFormat(cluster chain.Hash, name string) wire.Format {
	slot, value := wire.CodecOf[uint64](canon.For[uint64]()), wire.CodecOf[toyBlock](canon.For[toyBlock]())
	return wire.NewStandard(cluster, name, []wire.Pool{{Name: "block", Slot: slot, Value: value}, {Name: "vote", Slot: slot, Value: value}})
}

func toySigned(format wire.Format, f wire.Fact) wire.Fact {
	f.Signature = toySign(toyID(f.Author), format.Content(f))
	return f
}

// toyVote returns a vote that is signed after the changes.
func toyVote(author int, round uint64, changes ...func(*wire.Fact)) wire.Fact {
	f := wire.Fact{Pool: 1, Author: author, Slot: round, Value: toyBlock{Height: round}}
	for _, change := range changes {
		change(&f)
	}
	return toySigned(toyFormat(chain.Hash{}, "toy"), f)
}

// receive passes facts in one batch.
func (n *toyNet) receive(i int, peer string, facts ...wire.Fact) {
	format := toyFormat(chain.Hash{}, "toy")
	n.NoError(stm.Do(n.ctx, func(tx *stm.Tx) (err error) {
		for _, f := range facts {
			err = errors.Join(err, n.nodes[i].Receive(tx, peer, format.EncodeFact(f)))
		}
		return err
	}))
	n.sleep(time.Microsecond)
}

func TestSignaturesCoverClusterProtocolEpochAndPool(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(1)
		good := toyVote(2, 1)
		batch := []wire.Fact{
			toySigned(toyFormat(chain.Hash{1}, "toy"), good), toySigned(toyFormat(chain.Hash{}, "other"), good),
			toyVote(2, 1, func(f *wire.Fact) { f.Epoch = 1 }), toyVote(2, 1, func(f *wire.Fact) { f.Pool = 0 }), toyVote(0, 1),
		}
		for i := range batch {
			batch[i].Epoch, batch[i].Pool, batch[i].Author = 0, 1, 2
		}
		n.receive(1, "peer", append(batch, good, good)...)
		n.Equal(host.Stats{Rounds: 1, Batches: 1, Verified: 6, Refused: 5, Admitted: 1, Dropped: 1}, n.status(1).Stats)
		for _, err := range n.nodes[1].blamed {
			n.ErrorIs(err, host.ErrRefused)
		}
	})
}

func TestBadFactsCostNoSignatureCheck(t *testing.T) {
	large := toyVote(2, 1)
	large.Signature = make([]byte, 64<<10)
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(1)
		n.receive(1, "peer", toyVote(2, math.MaxUint64), toyVote(2, 18),
			toyVote(2, 1, func(f *wire.Fact) { f.Epoch = 1 }), toyVote(2, 1, func(f *wire.Fact) { f.Epoch = 2 }))
		n.Empty(n.nodes[1].blamed)
		n.receive(1, "peer", large, toyVote(4, 1), toyVote(2, 0))
		for i, want := range []string{"limit is 65536", "no member", "no height"} {
			n.ErrorContains(n.nodes[1].blamed[i], want)
		}
		n.Zero(n.status(1).Stats.Verified)
		n.Empty(toyQueryOf(n, n.nodes[1].Current))
	})
}

func TestQueuesAreBoundedPerPeer(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[1]
		x.config.Limits = host.Limits{EarlyBytes: 2000, QueueBytes: 10_000}
		n.start(1)
		for round := range uint64(100) {
			n.receive(1, "flood", toyVote(2, 100+round))
		}
		held := n.status(1).Stats.EarlyBytes
		n.InDelta(1900, held, 100)
		n.receive(1, "other", toyVote(2, 1000))
		n.Greater(n.status(1).Stats.EarlyBytes, held)

		unstarted, err := chainedToy().New(x.config)
		n.NoError(err)
		room := func(peer string, size int) int {
			return toyQueryOf(n, func(tx *stm.Tx) (count int) {
				for count < 1000 && unstarted.Receive(tx, peer, make([]byte, size)) == nil {
					count++
				}
				return count
			})
		}
		n.Equal([]int{256, 0, 10}, []int{room("small", 1), room("small", 1), room("large", 1000)})
	})
}

func TestWindowJumpsToARoundWithACorrectMember(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(1)
		forged := toyVote(3, 1000)
		forged.Author = 0
		n.receive(1, "peer", toyVote(2, 1000), forged)
		n.Len(n.nodes[1].blamed, 1)
		n.Zero(n.status(1).Stats.Admitted)
		n.receive(1, "other", toyVote(3, 1000))
		n.EqualValues(2, n.status(1).Stats.Admitted)
	})
}

func TestOnlyMissingBodiesWithinTheLimitAreKept(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[1]
		x.config.Limits.BodyBytes = 5000
		n.start(1)
		body := func(size int) []byte {
			return toyFormat(chain.Hash{}, "toy").EncodeBody(wire.Body{Height: 1, Payload: append([]byte("1/"), make([]byte, size)...)})
		}
		n.receive(1, "peer", toyVote(0, 1, func(f *wire.Fact) { f.Pool, f.Value = 0, toyBlock{Height: 1, Body: chain.HashOf(body(5000))} }))
		for _, raw := range [][]byte{body(1), body(5000)} {
			n.Len(toyQueryOf(n, x.Missing), 1)
			n.NoError(stm.Do(n.ctx, func(tx *stm.Tx) error { return x.ReceiveBody(tx, "peer", raw) }))
			n.sleep(time.Millisecond)
			n.False(toyQueryOf(n, func(tx *stm.Tx) bool { _, ok := x.Body(tx, chain.HashOf(raw)); return ok }))
		}
		n.Empty(toyQueryOf(n, x.Missing))
		n.ErrorContains(x.events[len(x.events)-1].Err, "limit is 5000")
	})
}

func TestEvidenceReachesEveryApplicationOnce(t *testing.T) {
	for _, second := range []wire.Fact{
		toyVote(3, 1, func(f *wire.Fact) { f.Value = toyBlock{Height: 7} }),
		toyVote(3, 2, func(f *wire.Fact) { f.Value = toyBlock{Height: 1} }),
	} {
		withToys(t, chainedToy(), func(n *toyNet) {
			var found []host.Evidence
			n.nodes[1].config.Evidence = func(_ context.Context, e host.Evidence) { found = append(found, e) }
			n.start(0, 1, 2)
			n.receive(0, "peer", toyVote(3, 1), second)
			n.reach(6, 0, 1, 2)
			n.Equal(toyMembers(4)[3:], n.nodes[2].app.faulty)
			n.Len(found, 1)
			e, v := found[0], n.verifier()
			n.NoError(v.Evidence(e))
			n.ErrorIs(v.Evidence(host.Evidence{Offender: toyID(2), First: e.First, Second: e.Second}), consensus.ErrEvidence)
			n.ErrorIs(v.Evidence(host.Evidence{Offender: e.Offender, First: e.First, Second: e.First}), consensus.ErrEvidence)
		})
	}
}

// No bytes stop a replica or make it decide.
func FuzzReplicaInput(f *testing.F) {
	format := toyFormat(chain.Hash{}, "toy")
	decision := format.EncodeDecision(wire.Decision{Height: 1, Facts: []wire.Fact{toyVote(2, 2)}, Bodies: [][]byte{format.EncodeBody(wire.Body{Height: 1})}})
	f.Add(format.EncodeFact(toyVote(2, 1)))
	f.Add(decision)
	f.Add(append([]byte{2, 8: 1}, decision...))
	f.Add(make([]byte, 9+1+72))
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, p := range []host.Protocol{chainedToy(), samplingToy()} {
			withToys(t, p, func(n *toyNet) {
				n.start(1)
				x := n.nodes[1]
				n.NoError(stm.Do(n.ctx, func(tx *stm.Tx) error {
					if err := x.Deliver(tx, toyID(2), raw); err != nil && !errors.Is(err, host.ErrMessage) && !errors.Is(err, host.ErrRefused) {
						return err
					}
					return errors.Join(x.Receive(tx, "a", raw), x.Receive(tx, "b", raw, raw), x.ReceiveBody(tx, "c", raw), x.ReceiveDecision(tx, "d", raw))
				}))
				n.sleep(time.Millisecond)
				n.NoError(n.ended(1))
				n.Zero(n.status(1).Height)
			})
		}
	})
}

func TestPaddedCertificateIsCheckedOnlyUpToAForgery(t *testing.T) {
	for forged, checks := range map[int]uint64{0: 256, 999: 1000} {
		withToys(t, chainedToy(), func(n *toyNet) {
			format := toyFormat(chain.Hash{}, "toy")
			d, err := format.DecodeDecision(toyDecision(1, format.EncodeBody(wire.Body{Height: 1})))
			n.NoError(err)
			for len(d.Facts) < 1000 {
				d.Facts = append(d.Facts, toyVote(0, uint64(len(d.Facts))))
			}
			d.Facts[forged].Signature[0]++
			n.start(4)
			n.ErrorIs(n.nodes[4].Learn(n.ctx, "peer", 1, format.EncodeDecision(d)), consensus.ErrCertificate)
			n.sleep(time.Millisecond)
			n.Equal(checks, n.status(4).Stats.Verified)
		})
	}
}

func TestEarlyFactsHaveATotalBound(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		const budget = 16 << 10
		n.nodes[1].config.Limits.EarlyBytes = budget
		n.start(1)
		large := toyVote(2, 100)
		for peer := range 100 {
			large.Signature = make([]byte, budget/2)
			n.receive(1, fmt.Sprint(peer), large)
		}
		for round := range uint64(100) { // takes what is left of the shared part
			n.receive(1, "flood", toyVote(0, 200+round))
		}
		held := n.status(1).Stats.EarlyBytes
		n.InDelta(16*budget, held, 200)
		n.receive(1, "correct", toyVote(0, 1000))
		n.Greater(n.status(1).Stats.EarlyBytes, held)
	})
}

func TestFactsThatDoNotCountArePadding(t *testing.T) {
	_, votes := toyKinds()
	p, format := chainedToy(), toyFormat(chain.Hash{}, "toy")
	p.VerifyDecision = func(_ host.Epoch, d host.Decide, c host.Certificate) error {
		if votes.Weight(c, 2, toyBlock{Height: 2, Parent: d.Bodies[0]}) < 3 {
			return consensus.ErrCertificate
		}
		return nil
	}
	withToys(t, p, func(n *toyNet) {
		n.start(4)
		good := toyDecision(1, format.EncodeBody(wire.Body{Height: 1}))
		for _, padding := range []wire.Fact{toyVote(3, 2), toyVote(3, 9), toyVote(3, 2, func(f *wire.Fact) { f.Pool = 0 })} {
			d, err := format.DecodeDecision(good)
			n.NoError(err)
			d.Facts = append(d.Facts, padding)
			n.ErrorContains(n.nodes[4].Learn(n.ctx, "peer", 1, format.EncodeDecision(d)), "only 3 count")
		}
		n.Zero(n.status(4).Stats.Verified)
		n.NoError(n.nodes[4].Learn(n.ctx, "peer", 1, good))
	})

	p.VerifyDecision = func(host.Epoch, host.Decide, host.Certificate) error { return nil }
	withToys(t, p, func(n *toyNet) { // the rules cite more than is read
		n.start(0, 1, 2)
		n.reach(1, 0)
		n.start(4)
		n.NoError(n.nodes[4].Learn(n.ctx, "peer", 1, n.decision(1)))
	})
}

func TestRepeatedFactIsDroppedWithoutASignatureCheck(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(4)
		for range 2 {
			n.receive(4, "peer", toyVote(2, 1), toyVote(2, 1000))
		}
		stats := n.status(4).Stats
		n.EqualValues(1, stats.Verified)
		n.EqualValues(2, stats.Dropped)
	})
}

func TestFactComesOnlyWithTheBodyThatItNames(t *testing.T) {
	named, long := toyBody(wire.Body{Height: 1, Payload: []byte("1/")}), make([]byte, 5001)
	for _, c := range []struct {
		named, sent []byte
		admitted    uint64
		blame       string
	}{
		{named, named, 1, ""}, {named, []byte("other"), 0, "does not name the body"}, {nil, nil, 0, "an empty body"},
		{named, long, 0, "with its body"}, {long, long, 0, ""}, // the sender may have a higher limit
	} {
		withToys(t, chainedToy(), func(n *toyNet) {
			x := n.nodes[4]
			x.config.Limits.BodyBytes = 5000
			n.start(4)
			proposal := toyVote(0, 1, func(f *wire.Fact) { f.Pool, f.Value = 0, toyBlock{Height: 1, Body: chain.HashOf(c.named)} })
			n.NoError(n.receiveRaw(4, toyFormat(chain.Hash{}, "toy").EncodeFact(proposal), c.sent))
			n.sleep(time.Millisecond)
			n.Equal(c.admitted, n.status(4).Stats.Admitted)
			if c.blame == "" {
				n.Empty(x.blamed)
			} else {
				n.ErrorContains(errors.Join(x.blamed...), c.blame)
			}
		})
	}
}

func TestOnlyDecisionsOfNearHeightsAreKeptForLater(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[4]
		n.start(4)
		kept := func(height uint64) bool {
			n.NoError(stm.Do(n.ctx, func(tx *stm.Tx) error { return x.ReceiveDecision(tx, "peer", toyDecision(height, nil)) }))
			n.sleep(time.Millisecond)
			return n.status(4).Stats.EarlyBytes > 0
		}
		n.False(kept(258))
		n.Empty(x.blamed)
		n.False(kept(0))
		n.ErrorIs(errors.Join(x.blamed...), host.ErrMessage)
		n.True(kept(257))
	})
}
