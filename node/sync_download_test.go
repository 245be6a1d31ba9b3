package node

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/stm"
)

// counting is the script of a peer that counts the questions of the snapshot protocol, and has one answer to all.
func counting(questions *int, answer snapshotAnswer) script {
	return answering(snapshotProtocol(), func(snapshotQuestion) snapshotAnswer {
		*questions++
		return answer
	})
}

// fixedOffer is a statesync.Source whose state consists of zeros.
type fixedOffer chain.Snapshot

func (o fixedOffer) OpenSnapshot(context.Context, int) (chain.Snapshot, error) {
	o.State = bytes.NewReader(make([]byte, o.Bytes))
	return chain.Snapshot(o), nil
}

// offering is the script of a peer that offers a target with one header for each key of the genesis.
func offering(t *staging.Target) script {
	offer := fixedOffer{After: t.Block, Bytes: t.Bytes}
	for _, b := range branchAfter(t.Block.Header.Tip(), 4, "", 0) {
		offer.Headers = append(offer.Headers, b.Header)
	}
	return script{statesync.Protocol().ID(): func(ctx context.Context, c p2p.Conn) error { return statesync.Serve(ctx, c, offer) }}
}

func only(peers ...p2p.PeerID) peerQuery {
	return func(*stm.Tx) []p2p.PeerID { return slices.Clone(peers) }
}

func unchanged(*snapshotAnswer) {}

// restarted returns the state sync of a node that starts with the staging area of s.
func (r *rig) restarted(s *stateSync) *stateSync {
	next := r.open(forking, dialling("trusted"), withStore(s.cfg.Store)).newStateSync()
	r.NoError(next.load())
	return next
}

func TestOfferIsStagedOnlyOnceItIsVerified(t *testing.T) {
	runRig(t, func(r *rig) {
		fetch := func(size uint64, verdict error) (s *stateSync, questions int, err error) {
			s = r.open(forking).newStateSync()
			s.cfg.Engine.Forks.Vouch = func(*chain.Header, []*chain.Header) error { return verdict }
			target := &staging.Target{Block: blockAfter(r.genesis.Tip(), 1, "", 0), Bytes: size}
			r.peer(s.cfg, "peer", offering(target), sending(target, func(*snapshotAnswer) { questions++ }))
			err = s.fetchInTurn(r.ctx, "peer", only())
			return s, questions, err
		}
		s, _, err := fetch(10, errUnsigned)
		r.ErrorIs(err, errUnsigned)
		r.Nil(s.current)

		s, questions, err := fetch(staging.PartBytes, nil)
		r.NoError(err)
		r.EqualValues(1, s.staged(r.ctx))
		r.Zero(questions, "a single part comes with the offer")

		s, questions, err = fetch(staging.PartBytes+1, nil)
		r.NoError(err)
		r.EqualValues(2, s.staged(r.ctx))
		r.Equal(3, questions, "one probe, and one for each part")
	})
}

func TestStagedSnapshotIsResumedOnlyAboveTheChain(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.restarted(r.downloading(10))
		r.NotNil(s.current)
		s.current = nil
		s.trust.above = 1
		r.NoError(s.load())
		r.Nil(s.current)
	})
}

func TestProgressCountsTheStagedBytes(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.downloading(10)
		progress := func(tx *stm.Tx) string {
			c, _ := s.cfg.Health.Get(tx, health.Syncing)
			return c.Cause
		}
		r.Contains(rigQuery(r, progress), ": 0 of 10 bytes")
		r.peer(s.cfg, "peer", sending(s.current.target, unchanged))
		r.NoError(s.current.fromPeer(r.ctx, "peer", false))
		r.Contains(rigQuery(r, progress), ": 10 of 10 bytes")
	})
}

func TestInvalidStateIsHeldOnlyAgainstItsSoleSource(t *testing.T) {
	runRig(t, func(r *rig) {
		blamed := func(s *stateSync) bool {
			s.install = func(context.Context, *staging.Target) error { return chainsel.ErrInvalid }
			r.peer(s.cfg, "trusted", sending(s.current.target, unchanged))
			_, err := s.from(r.ctx, "trusted", only())
			r.ErrorIs(err, chainsel.ErrInvalid)
			violation := errors.As(err, new(*p2p.Violation))
			r.Equal(!violation, s.single, "without a culprit, the next attempt has one source")
			return violation
		}
		r.True(blamed(r.downloading(10)))
		r.True(blamed(r.downloading(0)), "an empty state comes with the offer")
		s := r.downloading(staging.PartBytes + 1)
		r.NoError(s.area.PutPart(r.ctx, 0, make([]byte, staging.PartBytes)))
		r.False(blamed(r.restarted(s)), "one part is from before the start")
	})
}

func TestPeerKeepsADownloadOnlyByAddingToIt(t *testing.T) {
	runRig(t, func(r *rig) {
		resume := func(parts int) error {
			s := r.restarted(r.downloading(staging.PartBytes + 1))
			r.peer(s.cfg, "trusted", sending(s.current.target, func(a *snapshotAnswer) {
				if parts == 0 {
					*a = snapshotAnswer{}
				}
				parts--
			}))
			return s.resume(r.ctx, "trusted", func() []p2p.PeerID { return []p2p.PeerID{"trusted"} })
		}
		r.ErrorIs(resume(0), errUnconfirmed)
		err := resume(1)
		r.ErrorAs(err, new(transient))
		r.NotErrorIs(err, errUnconfirmed)
	})
}

func TestDownloadIsProtectedOnlyIfItAdvancedInTheLastTurn(t *testing.T) {
	runRig(t, func(r *rig) {
		protected := func(s *stateSync, source script) bool {
			r.peer(s.cfg, "trusted", source)
			r.ErrorIs(s.fetchInTurn(r.ctx, "trusted", only("public")), errTurnOver)
			return s.protectedFrom(r.ctx, "public")
		}
		s := r.downloading(staging.PartBytes + 1)
		r.True(protected(s, sending(s.current.target, func(*snapshotAnswer) { r.sleep(40 * time.Second) })))

		measuring := r.withoutOffer(snapshotAnswer{})
		maps.Copy(measuring, answering(snapshotProtocol(), func(q snapshotQuestion) snapshotAnswer {
			return snapshotAnswer{Found: q.Kind == askOffer, Busy: q.Kind == askOffer}
		}))
		r.False(protected(r.downloading(10), measuring))
	})
}

func TestPartsComeFromFourPeersOnceTheWitnessHasSentOne(t *testing.T) {
	runRig(t, func(r *rig) {
		peers := []p2p.PeerID{"a", "b", "c", "d", "e"}
		// Each peer fails after a second. The result is how many are asked before the first has failed.
		askedAtOnce := func(witness p2p.PeerID) (atOnce int, _ error) {
			s := r.downloading(uint64(len(peers)) * staging.PartBytes)
			var failed bool
			for _, peer := range peers {
				r.peer(s.cfg, peer, answering(snapshotProtocol(), func(snapshotQuestion) (none snapshotAnswer) {
					if !failed {
						atOnce++
					}
					r.sleep(time.Second)
					failed = true
					return none
				}))
			}
			err := s.current.fromPeers(r.ctx, peers, witness)
			return atOnce, err
		}
		atOnce, err := askedAtOnce("")
		r.ErrorIs(err, statesync.ErrNone)
		r.Equal(sourcesMax, atOnce)
		atOnce, err = askedAtOnce("a")
		r.ErrorIs(err, errUnconfirmed)
		r.Equal(1, atOnce)
	})
}

func TestPeerThatStillMeasuresKeepsNoPartFromTheOthers(t *testing.T) {
	runRig(t, func(r *rig) {
		s := r.downloading(3 * staging.PartBytes)
		r.peer(s.cfg, "ready", sending(s.current.target, func(*snapshotAnswer) { r.sleep(time.Second) }))
		var complete bool
		r.peer(s.cfg, "measuring", answering(snapshotProtocol(), func(snapshotQuestion) snapshotAnswer {
			r.sleep(measureWait)
			complete = s.current.complete(r.ctx)
			return snapshotAnswer{Busy: true}
		}))
		r.NoError(s.current.fromPeers(r.ctx, []p2p.PeerID{"ready", "measuring"}, ""))
		r.True(complete)
	})
}

// withReader runs a session for parts with a new peer. The download lacks only one part.
func (r *rig) withReader(missing uint64, peer script, body func(context.Context, *partReader)) {
	s := r.downloading((missing + 1) * staging.PartBytes)
	s.current.missing.Store(r.ctx, []uint64{missing})
	r.peer(s.cfg, "peer", peer)
	r.NoError(s.links.initiate(r.ctx, "peer", snapshotProtocol().Protocol(), func(ctx context.Context, c p2p.Conn) error {
		reader := &partReader{download: s.current, asker: snapshotProtocol().Start(ctx, c), began: env.Now(ctx)}
		body(ctx, reader)
		return reader.asker.Close()
	}))
}

func TestSourceMayUseAllOfItsTime(t *testing.T) {
	runRig(t, func(r *rig) {
		for late, want := range []error{nil, statesync.ErrSlow} {
			r.withReader(0, showing(), func(ctx context.Context, reader *partReader) {
				reader.began = env.Now(ctx).Add(-time.Minute - time.Duration(late))
				_, err := reader.ask(ctx, askPart, 0)
				r.ErrorIs(err, want)
			})
		}
	})
}

func TestPeerSeeksOnlyToADistantPartAndMustMoveTowardsIt(t *testing.T) {
	runRig(t, func(r *rig) {
		const far = sourcesMax + 1
		for _, c := range []struct {
			missing, claimed, position uint64
			seeks                      int
		}{
			{missing: sourcesMax, claimed: sourcesMax},
			{missing: far, claimed: far, position: far, seeks: 1},
			{missing: far, claimed: far + 1, seeks: 1},
			{missing: far, claimed: 0, seeks: 1},
		} {
			var seeks int
			peer := answering(snapshotProtocol(), func(snapshotQuestion) snapshotAnswer {
				seeks++
				return snapshotAnswer{Found: seeks == 1, Bytes: c.claimed * staging.PartBytes}
			})
			r.withReader(c.missing, peer, func(ctx context.Context, reader *partReader) {
				position, err := reader.approach(ctx)
				r.NoError(err)
				r.Equal(c.position, position, "%+v", c)
				r.Equal(c.seeks, seeks, "%+v", c)
			})
		}
	})
}

func TestSeekingWithoutAnyPartExtendsATurnByAMinute(t *testing.T) {
	runRig(t, func(r *rig) {
		const step = 10 // parts in 20 s
		stillServing := func(seeks uint64) (serving bool) {
			var passed uint64
			var roundTrip time.Duration
			peer := answering(snapshotProtocol(), func(q snapshotQuestion) snapshotAnswer {
				if q.Kind == askSeek {
					r.sleep(20*time.Second - roundTrip)
					passed += step
				}
				return snapshotAnswer{Found: true, Bytes: passed * staging.PartBytes}
			})
			r.withReader(seeks*step, peer, func(ctx context.Context, reader *partReader) {
				for range 2 { // the first question also opens the stream
					roundTrip = r.timed(func() {
						_, err := reader.ask(ctx, askHeaders, 0)
						r.NoError(err)
					})
				}
				reader.download.serving.Store(ctx, map[p2p.PeerID]bool{"other": true})
				_, err := reader.approach(ctx)
				r.NoError(err)
				serving = reader.download.serving.Load(ctx)["other"]
			})
			return serving
		}
		r.True(stillServing(3))
		r.False(stillServing(4))
	})
}

func TestPeerMayMeasureItsStateForASecondPerMiB(t *testing.T) {
	runRig(t, func(r *rig) {
		patience := func(bytesMax uint64) time.Duration {
			return r.config(func(c *settings) { c.JoinBytesMax = bytesMax }).measurePatience()
		}
		r.Equal(1024*time.Second, patience(1))
		r.Equal(2048*time.Second, patience(2<<30))
		r.Equal(1<<30*time.Second, patience(math.MaxUint64), "no overflow")

		s := r.open().newStateSync()
		var delay time.Duration
		r.peer(s.cfg, "peer", answering(snapshotProtocol(), func(snapshotQuestion) snapshotAnswer {
			r.sleep(delay)
			return snapshotAnswer{Found: true, Busy: true}
		}))
		roundTrip := r.timed(func() {
			_, err := askOnce(r.ctx, s.links, "peer", snapshotProtocol(), snapshotQuestion{})
			r.NoError(err)
		})
		delay = 31*time.Second - roundTrip // with the node's pause, a question takes 32 s
		r.Equal(1024*time.Second, r.timed(func() {
			_, err := s.awaitOffer(r.ctx, "peer")
			r.ErrorIs(err, errMeasuring)
		}))
	})
}

func TestOnePublicPeerJoinsEachRoundOfTheTrustedOnesAfterAMinute(t *testing.T) {
	runRig(t, func(r *rig) {
		all := turns{conduct: r.open(dialling("a", "b")).conduct}
		next := func(count int, peers ...p2p.PeerID) (order string) {
			for range count {
				order += string(all.next(r.ctx, peers))
			}
			return order
		}
		round := next(2, "a", "b", "p")
		r.Contains([]string{"ab", "ba"}, round)
		r.Equal(round, next(2, "a", "b", "p"))
		r.sleep(firstTurn)
		r.Equal("p"+round+"p", next(4, "a", "b", "p"))
		r.Equal(round+round, next(4, "a", "b"))
	})
}

func TestTurnDoublesWithOwnOverrunsAndWithThoseOfOthersByWeight(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(dialling("configured"))
		validators := epochOf(0, 1, 2, 3)
		validators.Validators[0].Weight = 2
		n.view.validators.Store(r.ctx, validators)
		r.prove(n, "half", 1)
		all := turns{conduct: n.conduct}
		turn := func(peer p2p.PeerID) time.Duration {
			return r.timed(func() { r.ErrorIs(all.take(r.ctx, peer, only("half", "configured"), awaitShutdown), errTurnOver) })
		}
		r.Equal(firstTurn, turn("half"))
		r.Equal(2*firstTurn, turn("half"))
		r.Equal(2*firstTurn, turn("configured"))
	})
}
