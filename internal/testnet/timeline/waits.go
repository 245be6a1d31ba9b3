package timeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/loadcache"
	"github.com/synodkit/synod/internal/ruletap"
	"github.com/synodkit/synod/internal/testnet/api"
)

const (
	answerTimeout = time.Second
	answerReuse   = 250 * time.Millisecond // so that clients cannot keep the rules busy
)

// tables is a node's running rule tables.
type tables struct {
	recent answerCache

	mu      sync.Mutex
	running []ruletap.Table
}

// answerCache hides the cache's generic type, which every ledger's program would otherwise compile again.
type answerCache interface {
	Get(ctx context.Context, key struct{}, load func(context.Context) ([]api.Wait, error)) ([]api.Wait, error)
}

//go:noinline
func newTables() *tables {
	return &tables{recent: loadcache.New[struct{}](loadcache.Config[[]api.Wait]{Capacity: 1, TTL: answerReuse})}
}

// Running implements ruletap.Observer.
func (t *tables) Running(table ruletap.Table) (stopped func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.running = append(t.running, table)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.running = slices.DeleteFunc(t.running, func(other ruletap.Table) bool { return other == table })
	}
}

// Waits returns the rules that cannot fire, the likeliest cause of a stall first. The caller must not
// change the result.
func (t *tables) Waits(ctx context.Context) ([]api.Wait, error) {
	return t.recent.Get(ctx, struct{}{}, t.ask)
}

func (t *tables) ask(ctx context.Context) ([]api.Wait, error) {
	ctx, cancel := env.WithTimeout(ctx, answerTimeout)
	defer cancel()
	t.mu.Lock()
	running := slices.Clone(t.running)
	t.mu.Unlock()
	var all []ruletap.Wait
	for _, table := range running {
		waits, err := table.Waits(ctx)
		if err != nil {
			return nil, fmt.Errorf("the rules did not answer within %v: %w", answerTimeout, err)
		}
		all = append(all, waits...)
	}
	slices.SortStableFunc(all, func(a, b ruletap.Wait) int { return cmp.Or(rank(a)-rank(b), len(b.Held)-len(a.Held)) })
	out := make([]api.Wait, len(all))
	for i, w := range all {
		out[i] = api.Wait{Rule: w.Rule, Held: w.Held, Condition: cmp.Or(w.Condition, "votes to act on")}
	}
	return out, nil
}

// rank orders conditions by how well they explain a stall. Votes must come from others, while a timer
// expires by itself, and a rule whose first condition fails is usually for another role or step. A
// table without pools counts votes in its own way, so there only the name can tell.
func rank(w ruletap.Wait) int {
	named := strings.Contains(w.Condition, "quorum") || strings.Contains(w.Condition, "majority") || strings.Contains(w.Condition, "2f+1")
	switch {
	case w.Timer:
		return 5
	case w.Votes && named:
		return 0
	case w.Votes && w.Condition != "":
		return 1
	case named:
		return 2
	case w.Votes:
		return 3
	case len(w.Held) > 0:
		return 4
	}
	return 6
}
