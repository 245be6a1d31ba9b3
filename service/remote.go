package service

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// remote is a cluster as a client on the network sees it. It implements endpoint.
type remote struct {
	config     ClientConfig
	configured []address
	pool       *wire.Pool
	route      *stm.Var[route]

	// Watches must not take all streams, or they would hold up reads, and the write that would end them.
	watches, queries, others *gate.Semaphore
}

// route is the replicas in the order in which a client tries them.
type route struct {
	addresses []address
	known     uint64    // see wire.Request; 0 asks for no addresses
	failure   error     // of the last attempt, if it failed
	failedAt  time.Time // zero while addresses has the order that the cluster gave
}

// detourTimeouts is how long a client stays with a follower after it has failed to use the leader.
const detourTimeouts = 60

// unknownRoute matches no digest, since those are odd.
const unknownRoute = 2

func newRemote(c ClientConfig, peers []address) *remote {
	name, digest := groupName(c.Cluster, c.Group)
	return &remote{
		config: c, configured: peers, pool: wire.NewPool(c.Network, name, digest), route: stm.NewVar(route{addresses: peers, known: unknownRoute}),
		watches: gate.NewSemaphore(singleWatchesMax), queries: gate.NewSemaphore(streamsMax / 4), others: gate.NewSemaphore(streamsMax / 4),
	}
}

// isWatch reports whether a request is a query that has been found to wait.
func isWatch(request wire.Request) bool { return request.Op == wire.Query && !request.Forwarded }

func (r *remote) attempt(ctx context.Context, request wire.Request) (wire.Response, error) {
	if request.Op == wire.Watch { // watchBundler counts those
		return r.tryEach(ctx, request)
	}
	streams := r.others
	if isWatch(request) {
		streams = r.watches
	} else if request.Op == wire.Query {
		streams = r.queries
	}
	if err := streams.Acquire(ctx, 1); err != nil {
		return wire.Response{}, unavailable("%v", err)
	}
	defer update(ctx, func(tx *stm.Tx) { streams.Release(tx, 1) })
	return r.tryEach(ctx, request)
}

// tryEach goes through the replicas until one answers, or may have acted. A refusal is final only if
// most of them refuse: a single one may have been removed, or may lag. That of a restored copy is
// also final if no member is left to ask.
func (r *remote) tryEach(ctx context.Context, request wire.Request) (wire.Response, error) {
	now := r.route.Load(ctx)
	if !r.config.Pinned {
		request.Known = now.known
		if !now.failedAt.IsZero() && env.Now(ctx).Sub(now.failedAt) > detourTimeouts*r.config.Timeout {
			request.Known = unknownRoute
		}
	}
	var refusals []error
	var last, fenced error
	reached := false // a member that may serve later
	learners := 0    // that are read-only
	for _, a := range now.addresses {
		limited, cancel := env.WithTimeout(ctx, request.Within+r.config.Timeout)
		response, err := received(r.pool.Call(limited, a.id, a.dial, request))
		cancel()
		refused := errors.Is(err, ErrNotMember) || errors.Is(err, ErrOtherCluster) || errors.Is(err, ErrNeedsApproval)
		if !refused && !errors.Is(err, ErrUnavailable) {
			if now.failure != nil || last != nil || len(response.Addresses) > 0 {
				r.learn(ctx, response)
			}
			return response, err
		}
		last = marked(err, ErrUnavailable)
		// Callers with short deadlines must get past a silent replica too. A watch that runs out shows nothing.
		if ctx.Err() == nil || !errors.Is(ctx.Err(), context.Canceled) && !isWatch(request) {
			r.demote(ctx, a, last)
		}
		if ctx.Err() != nil || errors.Is(err, ErrUncertain) {
			return response, last
		}
		if errors.Is(err, ErrFenced) {
			fenced = err
		}
		reached = reached || !refused && response.Error != ""
		if refused {
			refusals = append(refusals, err)
		} else if errors.Is(err, ErrDenied) && len(response.Addresses) > 0 && !r.config.Pinned {
			r.learn(ctx, response)
		} else if errors.Is(err, ErrDenied) {
			learners++
		}
	}
	if learners == len(now.addresses) {
		return wire.Response{}, marked(errors.New(last.Error()), ErrDenied)
	}
	if fenced != nil && !reached {
		return wire.Response{}, fenced
	}
	if 2*len(refusals) > len(now.addresses) {
		return wire.Response{}, refusals[len(refusals)-1]
	}
	return wire.Response{}, last
}

// demote moves a replica to the end of the route.
func (r *remote) demote(ctx context.Context, failed address, why error) {
	update(ctx, func(tx *stm.Tx) {
		now := r.route.Get(tx)
		if i := slices.Index(now.addresses, failed); i >= 0 {
			r.route.Set(tx, route{slices.Concat(now.addresses[:i], now.addresses[i+1:], []address{failed}), now.known, why, env.Time(tx)})
		}
	})
}

// learn notes an answer. A configured address is preferred, since it may be the only way to its member.
func (r *remote) learn(ctx context.Context, response wire.Response) {
	addresses, _ := parserFor(r.config.Network).all(response.Addresses) // nil after an error
	for i, a := range addresses {
		if configured, ok := findAddress(r.configured, a.id); ok && configured != a {
			addresses[i] = configured
			addresses = append(addresses, a)
		}
	}
	update(ctx, func(tx *stm.Tx) {
		now := r.route.Get(tx)
		now.failure = nil
		if len(addresses) > 0 && !r.config.Pinned {
			now = route{addresses: addresses, known: response.Known}
		}
		r.route.Set(tx, now)
	})
}

func (r *remote) explain(tx *stm.Tx) error {
	now := r.route.Get(tx)
	return cmp.Or(now.failure, unavailable("no answer from %s", now.addresses[0].text))
}
