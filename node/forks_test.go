package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

func TestEvidenceNeedsTwoHeadersOfTheOffenderForOneSlot(t *testing.T) {
	runRig(t, func(r *rig) {
		e := r.config(forking).Engine
		header := func(slot chain.Slot, body string, proof ...byte) []byte {
			return blockAfter(r.genesis.Tip(), slot, body, proof...).Header.Bytes()
		}
		good := ledger.Evidence{Offender: rigKey(0).Public(), First: header(1, "a", 0), Second: header(1, "b", 0)}
		r.ErrorIs(e.verifyEvidence(good), ledger.ErrEvidence, "the engine has no verifier")
		e.VerifyEvidence = e.Forks.VerifyEvidence
		r.NoError(e.verifyEvidence(good))
		for name, other := range map[string][]byte{
			"the same": good.First, "another slot": header(2, "b", 0), "another author": header(1, "b", 1),
			"forged": header(1, "b", 0, 0), "no header": {1},
		} {
			r.ErrorIs(e.verifyEvidence(ledger.Evidence{Offender: good.Offender, First: good.First, Second: other}), ledger.ErrEvidence, name)
			r.ErrorIs(e.verifyEvidence(ledger.Evidence{Offender: good.Offender, First: other, Second: good.First}), ledger.ErrEvidence, name)
		}
	})
}

func TestOnlyTheSignatureOfAHeaderConvictsAPeer(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking)
		check := func(slot chain.Slot, proof ...byte) error {
			return n.forkSync.checkFrom("peer")(r.ctx, blockAfter(r.genesis.Tip(), slot, "", proof...).Header)
		}
		r.NoError(check(presentSlot, 0))
		r.ErrorAs(check(presentSlot+30, 0), new(*chainsync.Later))
		r.ErrorAs(check(presentSlot+31, 0), new(blameless))
		for _, slot := range []chain.Slot{presentSlot, presentSlot + 1, presentSlot + 31} {
			err := check(slot, 0, 0)
			r.ErrorIs(err, errUnsigned)
			r.NotErrorAs(err, new(blameless))
		}
	})
}

func TestHeaderIsNotCheckedAgainstAnotherParent(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking, func(c *settings) {
			c.Engine.Forks.CheckLink = func(_, _ *chain.Header, _ ledger.Epoch) error { return nil }
		})
		check := func(blocks []chain.Block) error {
			return n.forkSync.checkLinked(r.ctx, chain.NewFragment(blocks[0].Header.Tip()), blocks[1].Header, ledger.Epoch{})
		}
		ours := branchAfter(r.genesis.Tip(), 2, "ours", 0)
		r.grow(n, ours[0])
		r.NoError(check(ours))
		r.ErrorAs(check(branchAfter(r.genesis.Tip(), 2, "theirs", 1)), new(blameless))
	})
}

func TestOnlyBlocksWithinKOfFinalityAreFetched(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking, externalFinality)
		blocks := branchAfter(r.genesis.Tip(), 6, "a", 0)
		r.NoError(n.appender.Append(r.ctx, blocks[0]))
		reach := func(f chain.Fragment) chain.BlockNo {
			return rigQuery(r, func(tx *stm.Tx) chain.BlockNo {
				if part, ok := n.view.withinFinality(tx, f); ok {
					return part.Tip().BlockNo
				}
				return 0
			})
		}
		r.EqualValues(4, reach(r.fragmentOf(r.genesis.Tip(), blocks...)))
		r.EqualValues(4, reach(r.fragmentOf(blocks[2].Header.Tip(), blocks[3:]...)))
		r.Zero(reach(r.fragmentOf(blocks[3].Header.Tip())))
		r.Zero(reach(r.fragmentOf(r.genesis.Tip(), branchAfter(r.genesis.Tip(), 2, "b", 1)...)))
	})
}

// bonding gives a forking node stake that its blocks settle only before slot 10. A later header is valid
// only on a chain that holds the word "bond".
func bonding(c *settings) {
	withStake(func(s any, slot chain.Slot) (ledger.Epoch, bool) {
		e := epochOf(0, 1, 2, 3)
		e.Number = uint64(strings.Count(s.(string), "bond"))
		return e, slot < 10
	})(c)
	c.Engine.Forks.CheckLink = func(_, h *chain.Header, e ledger.Epoch) error {
		if h.Slot() >= 10 && e.Number == 0 {
			return errors.New("the author has no stake")
		}
		return nil
	}
}

// bondedFork returns a fork whose last header only the fork's own state shows to be valid.
func (r *rig) bondedFork() []chain.Block {
	first := blockAfter(r.genesis.Tip(), 4, "bond", 1)
	return []chain.Block{first, blockAfter(first.Header.Tip(), 10, "", 1)}
}

func TestHeaderWithoutStakeEndsChainSync(t *testing.T) {
	runRig(t, func(r *rig) {
		source := r.open(forking)
		r.grow(source, blockAfter(r.genesis.Tip(), 10, "", 1))
		n := r.open(forking, bonding)
		r.peer(n.cfg, "peer", script{chainsync.Protocol().ID(): source.forkSync.serveChain})
		err := n.links.initiate(r.ctx, "peer", chainsync.Protocol(), n.forkSync.followChain)
		r.ErrorContains(err, "the author has no stake")
		r.ErrorIs(err, p2p.ErrUnproven)
	})
}

func TestRivalIsAbandonedUnlessItsBlocksArrive(t *testing.T) {
	serving := func(source *assembly) side { return source.acceptor.handlers[blockfetch.Protocol().ID()] }
	for _, c := range []struct {
		want    error
		limited bool
		bodies  func(r *rig, source *assembly) side
	}{
		{want: nil, bodies: func(_ *rig, source *assembly) side { return serving(source) }},
		{want: errRivalLimited, limited: true, bodies: func(_ *rig, source *assembly) side { return serving(source) }},
		{want: errRivalGone, bodies: func(r *rig, _ *assembly) side { return serving(r.open(forking)) }},
		{want: errRivalLate, bodies: func(*rig, *assembly) side {
			return func(ctx context.Context, _ p2p.Conn) error { return awaitShutdown(ctx) }
		}},
	} {
		runRig(t, func(r *rig) {
			source := r.open(forking)
			r.grow(source, r.bondedFork()...)
			n := r.open(forking, bonding)
			if c.limited {
				n.cfg.Engine.Forks.Limit = func(*stm.Tx, chain.Fragment, []Candidate) []Candidate { return nil }
			}
			r.grow(n, branchAfter(r.genesis.Tip(), 2, "ours", 0)...)
			r.peer(n.cfg, "peer", script{chainsync.Protocol().ID(): source.forkSync.serveChain, blockfetch.Protocol().ID(): c.bodies(r, source)})
			fs := n.forkSync
			r.beside(fs.bodies.Run)
			r.beside(fs.rivals.run)
			r.beside(func(ctx context.Context) error {
				return n.links.initiate(ctx, "peer", chainsync.Protocol(), fs.followChain)
			})
			r.beside(func(ctx context.Context) error {
				return n.links.initiate(ctx, "peer", blockfetch.Protocol(), fs.bodies.Fetch)
			})
			r.sleep(rivalTimeout + rivalTurn)
			r.ErrorIs(r.reported(ForkAbandoned), c.want)
			r.Empty(rigQuery(r, n.Violations))
			if c.want == nil {
				r.Equal(2, rigQuery(r, fs.allCandidates)[0].Headers.Len())
			}
		})
	}
}

func TestStakeIsNotForecastAcrossAFinalBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		fork := r.bondedFork()
		candidate := r.fragmentOf(r.genesis.Tip(), fork[0])
		forecast := func(n *assembly) error {
			return rigQuery(r, func(tx *stm.Tx) error {
				_, err := n.forkSync.forecast(tx, "peer", candidate, fork[1].Header)
				return err
			})
		}
		voted := r.open(forking, bonding, externalFinality)
		r.NoError(voted.appender.Append(r.ctx, blockAfter(r.genesis.Tip(), 1, "ours", 0)))
		r.ErrorIs(forecast(voted), errRivalFinal)

		deep := r.open(forking, bonding)
		r.grow(deep, branchAfter(r.genesis.Tip(), deep.cfg.K+1, "ours", 0)...)
		r.ErrorIs(forecast(deep), errRivalFinal)
	})
}

func TestNodeStopsOnceMostOfTheWeightHasAnotherRoot(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open(forking)
		dissent := func(peer p2p.PeerID, height chain.BlockNo) error {
			n.conduct.report(r.ctx, &p2p.Violation{Peer: peer, Kind: p2p.Invalid, Err: &ledger.RootError{Height: height}})
			return n.alerts.failure.Load(r.ctx)
		}
		for member := range uint64(4) {
			r.prove(n, p2p.PeerID(fmt.Sprint("member", member)), member)
		}
		r.NoError(dissent("member0", 1))
		r.NoError(dissent("member1", 1))
		r.NoError(dissent("member1", 1))
		r.NoError(dissent("public", 1))
		r.NoError(dissent("member2", 2))
		r.ErrorIs(dissent("member3", 1), ErrDiverged)
	})
}

func TestClaimOfPruningNeedsSignedHeaders(t *testing.T) {
	runRig(t, func(r *rig) {
		proved := func(proof ...byte) chain.BlockNo {
			n := r.open(forking)
			first := blockAfter(chain.Tip{BlockNo: 50}, 51, "", 0)
			r.peer(n.cfg, "peer", showing(first, blockAfter(first.Header.Tip(), 52, "", proof...)))
			n.pruning.note(r.ctx, "peer", 50)
			n.pruning.checkClaim(r.ctx, "peer")
			return n.pruning.signed.Load(r.ctx)
		}
		r.EqualValues(51, proved(1))
		r.Zero(proved(1, 1), "one header is forged")
		r.Zero(proved(0), "one validator has signed both")
	})
}

func TestSessionsEndWhenThePeerRestsOrTheChainJumps(t *testing.T) {
	runRig(t, func(r *rig) {
		n := r.open()
		r.ErrorIs(n.pruning.watch(r.ctx, "peer", func(*stm.Tx, p2p.PeerID) bool { return false }), errResting)
		r.after(time.Second, func(ctx context.Context) { n.pruning.jumpedTo.Store(ctx, 50) })
		r.ErrorIs(n.pruning.watch(r.ctx, "peer", func(*stm.Tx, p2p.PeerID) bool { return true }), errJumped)
	})
}
