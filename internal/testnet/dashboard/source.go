package dashboard

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/meter"
	"github.com/synodkit/synod/node/health"
)

const (
	nodeTimeout = 2 * time.Second
	renewEvery  = 10 * time.Second // well within the time for which a node records its timeline
)

// nodeState is a node with its last answers.
type nodeState struct {
	Node
	Status     api.Status         `json:"status"`
	Conditions []health.Condition `json:"conditions"`
	Consensus  api.Consensus      `json:"consensus"`
	Waits      []api.Wait         `json:"waits"` // only while it is stalled
	Totals     meter.Totals       `json:"totals"`
	Peers      []string           `json:"peers"` // IDs of those connected
	Silent     bool               `json:"silent"`
	Error      string             `json:"error,omitempty"` // why a running node is silent
	Chain      int                `json:"chain"`           // index into state.Chains
	ShortFork  bool               `json:"short_fork"`      // its chain differs from the first only as in normal work
}

// source is the connection to one node.
type source struct {
	client  *api.Client
	last    nodeState
	headers []api.Header // fetched by the last poll
	renewed time.Time    // the node's recording
}

// update asks a node, if it runs. It only reads known.
func (s *source) update(ctx context.Context, n Node, known map[chain.Hash]api.Header) {
	last := &s.last
	last.Node, last.Conditions, last.Waits, last.Error, s.headers = n, nil, nil, "", nil
	if last.Silent = n.State != Running; !last.Silent {
		if err := s.pollHealth(ctx); err != nil {
			if request, ok := errors.AsType[*url.Error](err); ok {
				err = request.Err // the route is of no interest
			}
			last.Silent, last.Error = true, api.Printable(n.URL+" does not answer: "+err.Error())
		}
	}
	last.Name = cmp.Or(n.Name, last.Status.Name, n.URL)
	if last.Silent {
		s.renewed = time.Time{}
		return
	}
	s.pollDetails(ctx, known)
}

func (s *source) pollHealth(ctx context.Context) (err error) {
	ctx, cancel := env.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	if s.client == nil || s.client.URL() != s.last.URL {
		s.close()
		if s.client, err = api.NewClient(s.last.URL); err != nil {
			return err
		}
	}
	c, last := s.client, &s.last
	// During state sync a node answers only the first of these.
	return cmp.Or(optional(refresh(ctx, c, "/conditions", &last.Conditions)), refresh(ctx, c, "/status", &last.Status))
}

// pollDetails asks for all else. The node has answered, so what fails here keeps its last value.
func (s *source) pollDetails(ctx context.Context, known map[chain.Hash]api.Header) {
	ctx, cancel := env.WithTimeout(ctx, 2*nodeTimeout)
	defer cancel()
	c, last := s.client, &s.last
	if _, ok := known[last.Status.Tip]; !ok {
		s.headers, _ = c.Headers(ctx, max(last.Status.Height, treeDepth)-treeDepth+1, treeDepth)
	}
	_ = refresh(ctx, c, "/consensus", &last.Consensus)
	_ = refresh(ctx, c, "/throughput", &last.Totals)
	if peers, err := api.Get[api.Peers](ctx, c, "/peers"); err == nil {
		last.Peers = nil
		for _, p := range peers.Peers {
			if p.Connected {
				last.Peers = append(last.Peers, p.ID)
			}
		}
	}
	if now := env.Now(ctx); now.Sub(s.renewed).Abs() > renewEvery && optional(refresh(ctx, c, "/timeline/0", new(api.Timeline))) == nil {
		s.renewed = now
	}
	if last.Status.Stall != "" {
		_ = refresh(ctx, c, "/waits", &last.Waits)
	}
}

// refresh leaves into as it is after an error.
func refresh[T any](ctx context.Context, c *api.Client, path string, into *T) error {
	fresh, err := api.Get[T](ctx, c, path)
	if err == nil {
		*into = fresh
	}
	return err
}

// optional drops the error of a route that a public port lacks.
func optional(err error) error {
	if hasStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

func hasStatus(err error, status int) bool {
	answer, ok := errors.AsType[*api.StatusError](err)
	return ok && answer.Status == status
}

func (s *source) close() {
	if s.client != nil {
		s.client.Close()
	}
}
