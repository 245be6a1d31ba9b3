package praos

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
)

// model runs the real thresholds and chain order on random VRF outputs, without signatures, which
// allows far more slots than the simulations of whole nodes in node/praosengine.
type model struct {
	*network
	random     *rand.ChaCha8
	thresholds []*big.Int
}

func newModel(t *testing.T, p Params, weights ...uint64) *model {
	m := &model{network: newNetwork(t, p, weights...), random: rand.NewChaCha8([32]byte{})}
	for _, weight := range weights {
		m.thresholds = append(m.thresholds, m.lottery.Threshold(weight, m.stake.Total()))
	}
	return m
}

// extend returns a validator's block if it leads the slot, and otherwise parent.
func (m *model) extend(validator int, parent *chain.Header, slot chain.Slot) *chain.Header {
	var p proof
	_, _ = m.random.Read(p.ticket.output[:])
	if !p.ticket.wins(m.thresholds[validator]) {
		return parent
	}
	return unsigned(parent.BlockNo()+1, slot, p)
}

// If leaders cannot build on the blocks of the last d slots, the chain grows by f/(1+fd) per slot,
// and all other blocks are orphans.
func TestGrowthAndForkRates(t *testing.T) {
	for _, c := range []struct{ perMille, d int }{{50, 0}, {50, 5}, {500, 0}, {500, 2}} {
		m, slots := newModel(t, Params{ActivePerMille: uint64(c.perMille)}, 1, 2, 7), long.N(20_000, 1_000_000)
		best, made, arriving := unsigned(0, 0, proof{}), 0, map[int][]*chain.Header{}
		for slot := range slots {
			for validator := range m.thresholds {
				if h := m.extend(validator, best, chain.Slot(slot)); h != best {
					made, arriving[slot+c.d] = made+1, append(arriving[slot+c.d], h)
				}
			}
			for _, h := range arriving[slot] {
				if m.Compare(h, best) > 0 {
					best = h
				}
			}
			delete(arriving, slot)
		}
		f := float64(c.perMille) / 1000
		growth, name := f/(1+f*float64(c.d)), fmt.Sprintf("f %v, d %d: ", f, c.d)
		requireRate(t, name+"growth", growth, int(best.BlockNo()), slots)
		requireRate(t, name+"orphans", 1-growth/(phi(f, .1)+phi(f, .2)+phi(f, .7)), made-int(best.BlockNo()), made)
	}
}

// The lead of the honest chain is a random walk. A private chain that is z blocks behind ever becomes
// longer with probability (a(1-h) / h(1-a))^(z+1), where a and h are the two sides' rates.
func TestPrivateChainOvertakesAsPredicted(t *testing.T) {
	const hopeless = 14 // blocks behind
	for _, c := range []struct{ percent, z uint64 }{{20, 0}, {30, 1}, {40, 3}} {
		m, trials, wins := newModel(t, Params{}, c.percent, 100-c.percent), long.N(500, 20_000), 0
		for range trials {
			private, public := unsigned(0, 0, proof{}), unsigned(chain.BlockNo(c.z), 0, proof{})
			for slot := chain.Slot(1); private.BlockNo() <= public.BlockNo() && public.BlockNo() < private.BlockNo()+hopeless; slot++ {
				private, public = m.extend(0, private, slot), m.extend(1, public, slot)
			}
			if m.Compare(private, public) > 0 {
				wins++
			}
		}
		a, h := phi(.5, float64(c.percent)/100), phi(.5, 1-float64(c.percent)/100)
		requireRate(t, fmt.Sprintf("%d%% of the stake, %d behind", c.percent, c.z), math.Pow(a*(1-h)/(h*(1-a)), float64(c.z+1)), wins, trials)
	}
}

// displaced counts how often a small validator's block replaces a large one's that came first.
func (m *model) displaced(trials int, later chain.Slot) (count int) {
	origin := unsigned(0, 0, proof{})
	block := func(validator int, slot chain.Slot) *chain.Header {
		for {
			if h := m.extend(validator, origin, slot); h != origin {
				return h
			}
		}
	}
	for range trials {
		if m.Compare(block(0, 1+later), block(1, 1)) > 0 {
			count++
		}
	}
	return count
}

// Keeping the first block would give 0, and comparing leader values about 0.9.
func TestTiesFavourNeitherTheNearNorTheSmall(t *testing.T) {
	requireRate(t, "ties won", .5, newModel(t, Params{}, 1, 9).displaced(500, 0), 500)
}

func TestLateBlockDisplacesNone(t *testing.T) {
	require.Zero(t, newModel(t, Params{}, 1, 9).displaced(500, 6))
	requireRate(t, "without the limit", .5, newModel(t, Params{TieSlots: math.MaxUint64}, 1, 9).displaced(500, 6), 500)
}
