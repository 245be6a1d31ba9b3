package services

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

const stateQuery service.Query[int, digest] = "state"

const (
	clientPrefix = "client-"
	callTimeouts = 15 // the deadline of an ordinary call
)

func authorize(peer service.ID) service.Access {
	if strings.HasPrefix(string(peer), clientPrefix) {
		return service.AdminAccess
	}
	return service.NoAccess
}

// client is a process that makes one call at a time.
type client struct {
	connection
	w       *world
	name    string
	pinned  *member // or nil
	rand    *rand.Rand
	waiting time.Time // since when its calls have gone unanswered; zero if the last one was
	kind    int       // of those calls
	err     error     // of the last call
}

// dial returns a client that lasts as long as s.
func (w *world) dial(ctx context.Context, s *registry.Scope, r *rand.Rand, name string, config service.ClientConfig) *client {
	w.dialled++
	c := &client{w: w, name: name, rand: rand.New(rand.NewPCG(r.Uint64(), 0))}
	network, err := registry.Acquire(s, "network",
		func(context.Context) (*simnet.Node, error) {
			return w.net.Join(ctx, service.ID(fmt.Sprint(clientPrefix, w.dialled)), simnet.NodeConfig{})
		},
		func(_ context.Context, n *simnet.Node) error { n.Leave(); return nil })
	if err == nil {
		config.Pinned = config.Pinned || w.traits.Byzantine // or its members would refuse the client
		config.Network, config.Cluster, config.Timeout = network.Value(), w.name, w.Timeout
		c.connection, err = w.clients.dial(ctx, s, config)
	}
	w.must(ctx, err)
	return c
}

// withClient runs f with a new client of the voters, unless the run has ended.
func (w *world) withClient(ctx context.Context, r *rand.Rand, f func(context.Context, *client)) {
	w.together(ctx, func(ctx context.Context, s *registry.Scope) {
		c := w.dial(ctx, s, r, "a client", service.ClientConfig{Peers: addresses(w.voters())})
		if ctx.Err() == nil {
			f(ctx, c)
		}
	})
}

func (c *client) newCommand(padding int) *command {
	w, version := c.w, c.w.version
	if w.premature && oneIn(c.rand, 4) {
		version = w.releases[min(w.release+1, len(w.releases)-1)].version
	}
	made := &command{id: len(w.commands), value: w.clients.command(c.rand, version), padding: padding, premature: version > w.version}
	made.digest, w.commands = fingerprint(made.value), append(w.commands, made)
	return made
}

// write proposes a command, and returns nil if it is answered.
func (c *client) write(ctx context.Context, timeouts, padding int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	made := c.newCommand(padding)
	err := c.send(ctx, timeouts, "", made)
	if err != nil {
		c.w.judgeRefusal(made, err)
	}
	return err
}

// writeOnce proposes a command twice under one key.
func (c *client) writeOnce(ctx context.Context) error {
	made := c.newCommand(0)
	key := fmt.Sprint("key ", made.id)
	_ = c.send(ctx, pick(c.rand, 1, callTimeouts), key, made) // the repetition counts
	_, applied := c.w.applied[made.id]
	err := c.send(ctx, callTimeouts, key, made)
	if applied && err == nil {
		c.w.Reach(pathRepeated)
	}
	return err
}

func (c *client) send(ctx context.Context, timeouts int, key string, made *command) error {
	return c.w.within(ctx, timeouts, func(ctx context.Context) error {
		if result, err := c.propose(ctx, key, made); !c.w.judgeAnswer(made, result, err) {
			return err
		}
		return nil
	})
}

// read asks for the state, over the network or in the member's own process.
func (c *client) read(ctx context.Context, local bool) (err error) {
	h := c.w.history
	r := read{by: c.name, floor: h.floor}
	if local && c.pinned != nil {
		err = c.pinned.do(ctx, callTimeouts, func(ctx context.Context, p *process) (err error) {
			if err = p.replica.Barrier(ctx); err == nil {
				r.state, err = stm.Atomically(ctx, p.state)
			}
			return err
		})
	} else {
		err = c.w.within(ctx, callTimeouts, func(ctx context.Context) (err error) {
			r.state, err = stateQuery.Ask(ctx, c, 0)
			return err
		})
	}
	if err == nil {
		h.noteRead(r)
	}
	return err
}

// call makes one call. It keeps to a kind until that is answered, so that reads do not hide stuck writes.
func (c *client) call(ctx context.Context) {
	if c.waiting.IsZero() {
		c.waiting, c.kind = c.w.now(), c.rand.IntN(10)
	}
	switch kind := c.kind; {
	case kind < 5:
		c.err = c.write(ctx, callTimeouts, pick(c.rand, 0, c.rand.IntN(c.w.Padding+1)))
	case kind < 6:
		c.err = c.writeOnce(ctx)
	default:
		c.err = c.read(ctx, kind < 8)
	}
	if c.err == nil {
		c.waiting = time.Time{}
	}
}

// rest waits for the time of the next call. That is soon after a failure, and under a log after any change of the faults.
func (c *client) rest(ctx context.Context, d time.Duration) bool {
	w := c.w
	for end, before := w.now().Add(d), w.disturbed; w.sleep(ctx, min(end.Sub(w.now()), w.timeouts(2))); {
		if !w.now().Before(end) || !c.waiting.IsZero() || w.traits.Log && w.disturbed != before {
			return true
		}
	}
	return false
}

// load is the clients of an episode.
type load struct {
	w       *world
	clients []*client
	changes int // cluster.changes when they were configured
	stop    context.CancelFunc
	tasks   int // that have not ended
}

// connect makes a client of all voters, one that is pinned to each member, and one that waits for a quorum.
func (l *load) connect(ctx context.Context, s *registry.Scope, r *rand.Rand) {
	w := l.w
	l.changes, l.clients = w.changes, []*client{w.dial(ctx, s, r, "the client of all voters", service.ClientConfig{Peers: addresses(w.voters())})}
	if w.traits.Byzantine && w.byzantineMax() <= (len(w.voters())-1)/3 {
		l.clients = append(l.clients, w.dial(ctx, s, r, "the quorum client", service.ClientConfig{Peers: addresses(w.voters()), Quorum: true}))
	}
	for _, m := range w.members {
		c := w.dial(ctx, s, r, "the client of "+m.name, service.ClientConfig{Peers: []string{string(m.id)}, Pinned: true})
		c.pinned, l.clients = m, append(l.clients, c)
	}
}

func (w *world) startLoad(ctx context.Context, s *registry.Scope, r *rand.Rand) *load {
	l := &load{w: w}
	l.connect(ctx, s, r)
	loaded, stop := env.WithCancel(ctx)
	l.stop, l.tasks = stop, len(l.clients)
	pause := pick(r, 3, 6, 6, 20) // in timeouts, at most
	if !w.traits.Log {            // each call takes a block, which costs far more to simulate
		pause = pick(r, 8, 16, 24)
	}
	for _, c := range l.clients {
		most := pause
		if c.pinned != nil {
			most *= len(w.members)
		}
		spawn(s, func(context.Context) {
			for c.rest(loaded, w.between(c.rand, 0, most)) {
				c.call(loaded)
			}
			l.tasks--
		})
	}
	spawn(s, func(context.Context) {
		for w.sleep(loaded, w.Timeout) {
			w.sampleHeight(loaded)
			l.judgeProgress(loaded)
		}
	})
	return l
}

// finish cancels the open calls.
func (l *load) finish(ctx context.Context) {
	l.stop()
	if !l.w.eventually(ctx, 2, func() bool { return l.tasks == 0 }) {
		l.w.violate("calls end", "%d calls go on after their context has ended", l.tasks)
	}
}

// probe has each client write or read, now that all faults are over.
func (l *load) probe(ctx context.Context, s *registry.Scope, r *rand.Rand) {
	w := l.w
	if l.changes != w.changes {
		l.connect(ctx, s, r)
	}
	w.together(ctx, func(_ context.Context, s *registry.Scope) {
		for _, c := range l.clients {
			spawn(s, func(ctx context.Context) {
				served := func() bool {
					if c.err = c.write(ctx, callTimeouts, 0); c.err == nil && c.pinned == nil {
						c.err = c.read(ctx, false)
					}
					return c.err == nil
				}
				if !w.eventually(ctx, repairTimeouts, served) {
					w.stuck(ctx, "commands complete", "%s has had no answer for %d timeouts without a fault: %v", c.name, repairTimeouts, c.err)
				}
			})
		}
	})
}

// burst writes commands one after the other, until enough are answered or the time is over.
func (w *world) burst(ctx context.Context, r *rand.Rand, commands, padding int, d time.Duration) {
	w.withClient(ctx, r, func(ctx context.Context, c *client) {
		for end := w.now().Add(d); commands > 0 && w.now().Before(end) && ctx.Err() == nil; commands-- {
			if err := c.write(ctx, callTimeouts, pick(c.rand, padding, padding, 0)); errors.Is(err, service.ErrNoSpace) || errors.Is(err, service.ErrUnavailable) {
				w.sleep(ctx, w.Timeout/2)
			}
		}
	})
}
