package assure

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// What the simulations of a protocol with Traits.Weighted can find.
var (
	ErrNotIncluded = errors.New("assure: an accepted transaction is not included in time")
	ErrUnfair      = errors.New("assure: a validator's share of blocks does not match its stake")
)

const (
	inclusionBound  = 30 * timeout
	inclusionTrials = 8

	shareBlocks  = 180
	warmUpBlocks = 6    // in which a new network switches to its newest rules
	falseAlarms  = 1e-7 // bounds the probability that a fair draw gives one validator too many blocks, or too few
)

// movingStake returns the simulations in which skewed stake changes in every block.
func (s Suite) movingStake() Simulations {
	_, traits := s.Protocol.Describe()
	if !traits.Weighted || s.FixedMembers {
		return nil
	}
	all := Simulations{"stake: inclusion": func(seed uint64) *sim.Report { return sim.Run(seed, s.checkInclusion) }}
	if traits.Rotates && !traits.Merges { // a merged block has no single maker
		all["stake: shares"] = func(seed uint64) *sim.Report { return sim.Run(seed, s.checkShares) }
	}
	return all
}

func shuffled(ctx context.Context, weights ...consensus.Weight) []consensus.Weight {
	env.Rand(ctx).Shuffle(len(weights), func(i, j int) { weights[i], weights[j] = weights[j], weights[i] })
	return weights
}

// checkInclusion submits one transaction after another. Thirteen validators with the lowest IDs and a
// twelfth of the stake are offline. Under a Byzantine protocol, one that has just led leaves all
// transactions out. Where the host forwards requests or all propose at once, only one validator gets each.
func (s Suite) checkInclusion(ctx context.Context) error {
	_, traits := s.Protocol.Describe()
	w := &stakeWorld{online: shuffled(ctx, 3000, 21_000, 22_000, 23_000, 23_000), offline: append(slices.Repeat([]consensus.Weight{20}, 12), 8000)}
	if !traits.Byzantine {
		w.offlineFrom = warmUpBlocks // majorities cannot change their rules before a decision
	}
	return w.run(ctx, s, func(ctx context.Context, n *Network) error {
		for w.request = 1; w.request <= inclusionTrials; w.request++ {
			if w.request == 3 && traits.Byzantine {
				w.censor = w.makers[len(w.makers)-1]
			}
			w.holders = n.all()
			if traits.TimesRequests || traits.Merges {
				w.holders = 1 << ((w.censor + 1 + env.Rand(ctx).IntN(len(w.online)-1)) % len(w.online))
			}
			if err := w.awaitInclusion(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

func (w *stakeWorld) awaitInclusion(ctx context.Context) error {
	deadline, request := env.Now(ctx).Add(inclusionBound), w.request
	late, err := stm.Query(ctx, func(tx *stm.Tx) int {
		late := slices.IndexFunc(w.included, func(v *stm.Var[byte]) bool { return v.Get(tx) < request })
		tx.Check(late < 0 || env.Reached(tx, deadline))
		return late
	})
	if err == nil && late >= 0 {
		err = fmt.Errorf("%w: node %d lacks transaction %d after %v, when %d blocks are decided", ErrNotIncluded, late, request, inclusionBound, len(w.makers))
	}
	return err
}

// checkShares counts the blocks of each validator, without faults.
func (s Suite) checkShares(ctx context.Context) error {
	w := &stakeWorld{online: shuffled(ctx, 1000, 14_000, 30_000, 55_000)}
	return w.run(ctx, s, func(ctx context.Context, n *Network) error {
		for height := range uint64(warmUpBlocks + shareBlocks) {
			if err := n.Reach(ctx, height+1); err != nil {
				return err
			}
		}
		return matchShares(w.makers[warmUpBlocks:], w.online)
	})
}

// matchShares applies Chernoff's bound to each validator's blocks.
func matchShares(makers []int, weights []consensus.Weight) error {
	made, total := make([]int, len(weights)), 0.0
	for _, maker := range makers {
		made[maker]++
	}
	for _, weight := range weights {
		total += float64(weight)
	}
	term := func(seen, due float64) float64 { return seen * math.Log(max(seen, math.SmallestNonzeroFloat32)/due) }
	draws := float64(len(makers) / turnLength(makers))
	for node, weight := range weights {
		seen, due := float64(made[node])/float64(len(makers)), float64(weight)/total
		if math.Exp(-draws*(term(seen, due)+term(1-seen, 1-due))) < falseAlarms {
			return fmt.Errorf("%w: node %d has %.1f%% of the stake and %.1f%% of the blocks; weights %v, blocks %v", ErrUnfair, node, 100*due, 100*seen, weights, made)
		}
	}
	return nil
}

const turnLengthMax = 4

// turnLength returns how many consecutive blocks count as one draw: the maker changes only at such intervals.
func turnLength(makers []int) int {
	for length := turnLengthMax; ; length-- {
		phases := map[int]bool{}
		for i := 1; i < len(makers); i++ {
			if makers[i] != makers[i-1] {
				phases[i%length] = true
			}
		}
		if len(phases) <= 1 {
			return length
		}
	}
}
