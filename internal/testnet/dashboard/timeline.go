package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
)

// lane is one node's part of the body of /api/timeline.
type lane struct {
	Node string `json:"node"`
	Self string `json:"self"` // its name as a validator
	api.Timeline
	Waits []api.Wait `json:"waits"`          // if the node works on this height
	Note  string     `json:"note,omitempty"` // why there are no steps
}

// timeline gathers one height from the nodes, or from the first so many.
func (d *Dashboard) timeline(r *http.Request) ([]lane, error) {
	height, err := api.Height(r)
	if err != nil {
		return nil, err
	}
	nodes, err := d.recentNodes(r.Context())
	if err != nil {
		return nil, err
	}
	limit, err := strconv.Atoi(cmp.Or(r.FormValue("limit"), strconv.Itoa(len(nodes))))
	if err != nil || limit < 1 {
		return nil, invalid("limit is %.40q, want 1 or more", r.FormValue("limit"))
	}
	lanes := make([]lane, min(limit, len(nodes)))
	return lanes, registry.Run(r.Context(), func(_ context.Context, scope *registry.Scope) error {
		for i := range lanes {
			scope.Go(fmt.Sprint("lane ", i), func(ctx context.Context) error {
				lanes[i] = laneOf(ctx, nodes[i], uint64(height))
				return nil
			})
		}
		return nil
	})
}

func laneOf(ctx context.Context, n nodeState, height uint64) lane {
	l := lane{Node: n.Name, Self: n.Consensus.Self}
	if n.Silent {
		l.Note = n.State
		if n.State == Running {
			l.Note = "no answer"
		}
		return l
	}
	var err error
	switch l.Timeline, err = ask[api.Timeline](ctx, n.Node, fmt.Sprint("/timeline/", height)); {
	case hasStatus(err, http.StatusNotFound):
		l.Note = "a public port shows no timeline"
	case err != nil:
		l.Note = "no answer"
	case len(l.Steps) == 0 && height > n.Status.Height:
		l.Note = fmt.Sprint("at block ", n.Status.Height)
	case len(l.Steps) == 0:
		l.Note = "not recorded"
	}
	selected := slices.ContainsFunc(l.Steps, func(s api.Step) bool { return s.Kind == api.StepBlock })
	if err == nil && height == n.Status.Height+1 && !selected {
		l.Waits, _ = ask[[]api.Wait](ctx, n.Node, "/waits") // the steps are of use without them
	}
	return l
}
