package abci

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/timeslice"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
)

const (
	// surveyWait is how long most surveys wait for answers. Some wait longer, for slow links.
	surveyWait = 2 * time.Second
	// sourceTurn is how much time a source may take before the others have taken as much.
	sourceTurn = 10 * time.Second
	// listBytesMax bounds an untrusted peer's answer to a question that all peers get at once.
	listBytesMax = 4 << 20
)

type syncAsker = func(context.Context, p2p.PeerID, syncRequest) ([]byte, error)

// askAll asks the peers at the same time. An answer is nil if it did not come within the limit.
func askAll(ctx context.Context, ask syncAsker, peers []p2p.PeerID, q syncRequest, limit time.Duration) [][]byte {
	ctx, cancel := env.WithTimeout(ctx, limit)
	defer cancel()
	answers := make([][]byte, len(peers))
	err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for i, peer := range peers {
			s.Go("ask", func(ctx context.Context) error {
				if raw, err := ask(ctx, peer, q); err == nil {
					answers[i] = raw
				}
				return nil
			})
		}
		return nil
	})
	if errors.As(err, new(*registry.PanicError)) {
		panic(err)
	}
	return answers
}

// patience returns how long the current survey waits.
func (s *syncer) patience(proven bool) time.Duration {
	if proven {
		return timeslice.Mixed(surveyWait, s.surveys/surveysPerProof)
	}
	return timeslice.Mixed(surveyWait, s.surveys)
}

// askSource charges a peer for the time of its answer.
func (s *syncer) askSource(ctx context.Context, peer p2p.PeerID, q syncRequest) ([]byte, error) {
	clock := env.ClockOf(ctx)
	began := clock.Elapsed()
	raw, err := s.ask(ctx, peer, q)
	s.spent[peer] += clock.Elapsed() - began
	return raw, err
}

// rank puts the sources that have had the fewest turns first, so that a slow one gets only its share of the time.
// Light validators share the turns of one source, which go to one of them at a time. The others come last.
func (s *syncer) rank(c *candidate) {
	byTurns := func(spent map[p2p.PeerID]time.Duration) func(a, b source) int {
		return func(a, b source) int { return cmp.Compare(spent[a.peer]/sourceTurn, spent[b.peer]/sourceTurn) }
	}
	slices.SortStableFunc(c.sources, byTurns(s.spent))
	least := trust.HeavyMin(s.trusted, func(v blocks.Validator) uint64 { return uint64(v.Power) })
	var heavy, light []source
	for _, by := range c.sources {
		if c.proven || uint64(s.trusted.Power(by.key)) >= least { // a proven one has only configured sources
			heavy = append(heavy, by)
		} else {
			light = append(light, by)
		}
	}
	if len(light) == 0 {
		return
	}
	spent := maps.Collect(maps.All(s.spent))
	for _, other := range light[1:] {
		spent[light[0].peer] += s.spent[other.peer]
	}
	first := append(heavy, light[0])
	slices.SortStableFunc(first, byTurns(spent))
	c.sources = append(first, light[1:]...)
}
