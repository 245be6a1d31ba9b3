package node

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/registry"
)

func (r *rig) pinSearch(n *assembly) *pinSearch {
	return &pinSearch{pinGuard: n.pinGuard, turns: turns{conduct: n.conduct}, trusted: n.cfg.JoinBlock}
}

// askForPin returns nil if a new peer shows the way to the pin.
func (r *rig) askForPin(n *assembly, scripts ...script) error {
	r.peer(n.cfg, "peer", scripts...)
	return r.pinSearch(n).ask(r.ctx, "peer")
}

func pinFrom(trusted chain.Hash) option {
	return func(c *settings) {
		c.JoinBlockFrom = func(context.Context) (chain.Hash, error) { return trusted, nil }
	}
}

func TestBlocksOffThePathToThePinAreRefused(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 2, "true")
		n := r.open(pinBlock(blocks[1]))
		r.NoError(r.askForPin(n, showing(blocks...)))
		r.ErrorContains(n.appender.Append(r.ctx, blockAfter(r.genesis.Tip(), 1, "false")), "does not lead to the pinned block")
		r.NoError(n.appender.Append(r.ctx, blocks[0]))

		signed := branchAfter(r.genesis.Tip(), 2, "true", 0)
		n = r.open(forking, pinBlock(signed[1]))
		r.NoError(r.askForPin(n, showing(signed...)))
		check := n.forkSync.checkFrom("peer")
		r.ErrorAs(check(r.ctx, blockAfter(r.genesis.Tip(), 1, "false", 1).Header), new(blameless))
		r.NoError(check(r.ctx, signed[0].Header))
	})
}

func TestOnlyADecisionOffThePathCallsForASnapshot(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 2, "true")
		n := r.open(pinBlock(blocks[1]), stakeEngine)
		strays := func() bool {
			ctx, cancel := env.WithTimeout(r.ctx, time.Second)
			defer cancel()
			r.ErrorIs(n.appender.Append(ctx, blockAfter(r.genesis.Tip(), 1, "false")), context.DeadlineExceeded)
			return rigQuery(r, n.pinGuard.needsSnapshot)
		}
		r.False(strays(), "the path is unknown")
		r.NoError(r.askForPin(n, showing(blocks...)))
		r.True(strays())
	})
}

// The trusted node's first tip is on a branch that may lose. Only a later tip tells whether the decision is false.
func TestDecisionOffAnUnfinalPathWaitsForTheNextTrustedTip(t *testing.T) {
	for name, trustedNodeSwitches := range map[string]bool{"the tip was rolled back": true, "the decision is false": false} {
		t.Run(name, func(t *testing.T) {
			runRig(t, func(r *rig) {
				first, decided := branchAfter(r.genesis.Tip(), 4, "first"), branchAfter(r.genesis.Tip(), 2, "decided")
				n := r.open(pinFrom(first[0].Header.Hash()), stakeEngine)
				n.cfg.Engine.ExternalFinality = true
				showTip := func(blocks ...chain.Block) {
					search := r.pinSearch(n)
					search.trusted = blocks[len(blocks)-1].Header.Hash()
					r.peer(n.cfg, "peer", showing(blocks...))
					r.NoError(search.ask(r.ctx, "peer"))
					r.NoError(env.Sleep(r.ctx, time.Second))
				}
				showTip(first[0])

				passed := false
				r.NoError(registry.Run(r.ctx, func(_ context.Context, s *registry.Scope) error {
					defer s.Stop()
					s.Go("decision", func(ctx context.Context) error {
						passed = n.view.pin.checkDecided(ctx, n.cfg, decided[0].Header) == nil
						return nil
					})
					showTip(first[0])
					r.False(passed)
					r.False(rigQuery(r, n.pinGuard.needsSnapshot), "the same tip settles nothing")
					showTip(first[:n.cfg.K]...)
					r.False(passed)
					r.False(rigQuery(r, n.pinGuard.needsSnapshot), "a branch of K blocks can still lose")

					if trustedNodeSwitches {
						showTip(decided...)
					} else {
						showTip(first...)
					}
					r.Equal(trustedNodeSwitches, passed)
					r.Equal(!trustedNodeSwitches, rigQuery(r, n.pinGuard.needsSnapshot))
					return nil
				}))
			})
		})
	}
}

// duringDecision runs check while the gate judges a decided block, and reports whether that block has passed.
func (r *rig) duringDecision(n *assembly, decided chain.Block, check func()) (passed bool) {
	r.NoError(registry.Run(r.ctx, func(_ context.Context, s *registry.Scope) error {
		defer s.Stop()
		s.Go("decision", func(ctx context.Context) error {
			passed = n.view.pin.checkDecided(ctx, n.cfg, decided.Header) == nil
			return nil
		})
		r.NoError(env.Sleep(r.ctx, time.Second))
		check()
		return env.Sleep(r.ctx, time.Second)
	}))
	return passed
}

// The trusted node may never name another tip, as when the chain waits for this node's votes.
func TestDecisionOffAFinalPathCallsForASnapshotAtOnce(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 4, "true") // K+1
		for name, options := range map[string][]option{
			"a deep path":  {externalFinality, pinBlock(blocks[3]), pinFrom(blocks[3].Header.Hash())},
			"a fixed hash": {externalFinality, pinBlock(blocks[0])},
			"no rollbacks": {pinBlock(blocks[0]), pinFrom(blocks[0].Header.Hash())},
		} {
			n := r.open(append(options, stakeEngine)...)
			r.NoError(r.askForPin(n, showing(blocks...)))
			r.False(r.duringDecision(n, blockAfter(r.genesis.Tip(), 1, "false"), func() {
				r.True(rigQuery(r, n.pinGuard.needsSnapshot), name)
			}))
		}
	})
}

func TestTrustedTipThatSaysNothingAboutADecisionSettlesNothing(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, other := branchAfter(r.genesis.Tip(), 2, "true"), branchAfter(r.genesis.Tip(), 2, "false")
		n := r.open(stakeEngine, externalFinality, pinBlock(blocks[1]), pinFrom(blocks[1].Header.Hash()))
		gate := &n.view.pin
		r.NoError(r.askForPin(n, showing(blocks...)))
		path := gate.path.Load(r.ctx)
		passes := func(check func()) bool {
			gate.path.Store(r.ctx, path)
			return r.duringDecision(n, other[1], check)
		}

		r.False(passes(func() {
			search := r.pinSearch(n)
			search.trusted = r.genesis.Tip().Point.Hash
			err := search.ask(r.ctx, "peer")
			r.ErrorContains(err, "no block after", "the trusted node is back at our final block")
			gate.obstacle.Store(r.ctx, err)
			r.Contains(rigQuery(r, n.pinGuard.condition).Cause, err.Error())
		}))
		r.False(gate.disputed.Load(r.ctx))
		r.False(passes(func() { gate.path.Store(r.ctx, pinPath{hashes: path.hashes[:1]}) }), "the path ends before the decision")
		r.False(passes(func() { gate.path.Store(r.ctx, pinPath{after: 2, hashes: []chain.Hash{{1}}}) }), "the path begins after it")
		r.Zero(gate.strayed.Load(r.ctx))
		r.False(passes(func() { gate.path.Store(r.ctx, pinPath{}) }), "the gate has opened")
		r.Equal(chain.BlockNo(2), gate.strayed.Load(r.ctx))
	})
}

func TestGuideMustShowThePinnedBlock(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 2, "true")
		n := r.open(pinBlock(blocks[1]))
		r.NoError(r.askForPin(n, showing(blocks...)))
		r.ErrorContains(r.askForPin(n, showing(blocks[0])), "lacks the pinned block")
		r.ErrorContains(r.askForPin(n, showing(branchAfter(r.genesis.Tip(), 2, "false")...)), "in the place of the pin")
		r.NoError(r.askForPin(n, showing(blocks...)))
	})
}

func TestPathToPinnedValidatorsNeedsTheirCertificates(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks, certificates := r.handover()
		n := r.open(pinValidators(epochOf(4, 5)))
		r.ErrorIs(r.askForPin(n, showing(blocks...), certifying(forgedAt(4, certificates)...)), errUnsigned)
		r.NoError(r.askForPin(n, showing(blocks...), certifying(certificates...)))
		r.Equal(blocks[2].Header.Hash(), n.view.pin.path.Load(r.ctx).pin())

		r.ErrorContains(r.askForPin(r.open(forking, pinFrom(chain.Hash{}))), "has named no block")
	})
}

func TestPinInTheOwnChainIsMet(t *testing.T) {
	runRig(t, func(r *rig) {
		blocks := branchAfter(r.genesis.Tip(), 2, "")
		n := r.open(pinFrom(blocks[0].Header.Hash()))
		r.NoError(r.pinSearch(n).askTrusted(r.ctx))
		r.grow(n, blocks...)
		r.ErrorIs(r.pinSearch(n).askTrusted(r.ctx), errPinMet)

		n = r.open(pinBlock(blocks[1]))
		r.grow(n, blocks...)
		r.ErrorIs(r.askForPin(n, showing(blocks...)), errPinMet)
	})
}

func TestPinThatNoPeerShowsIsGivenUpOnlyWithoutATrustPeriod(t *testing.T) {
	runRig(t, func(r *rig) {
		search := func(period time.Duration) error {
			n := r.open(forking, pinBlock(blockAfter(r.genesis.Tip(), 1, "", 0)), func(c *settings) { c.CatchUp.TrustPeriod = period })
			ctx, cancel := env.WithTimeout(r.ctx, time.Minute)
			defer cancel()
			return r.pinSearch(n).run(ctx)
		}
		r.ErrorIs(search(0), errPinNotFound)
		r.ErrorIs(search(time.Second), context.DeadlineExceeded)
	})
}

func TestLateValidatorWithoutAPinWarns(t *testing.T) {
	runRig(t, func(r *rig) {
		warning := func(period time.Duration) error {
			r.NoError(r.open(stakeEngine, withKey(0), trustPeriod(period)).pinGuard.run(r.ctx))
			return r.reported(EngineWarning)
		}
		r.NoError(warning(time.Hour))
		r.ErrorIs(warning(time.Minute), light.ErrExpired)
	})
}
