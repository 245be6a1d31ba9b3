package topic_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

// plan is one network of honest nodes, and what they publish.
type plan struct {
	Shape   string
	Link    simnet.Config
	Members []memberPlan // each dials only earlier ones
	Bytes   int          // of a message
	Count   int          // of each publisher
	Early   int          // how many of those come before the late node
	Burst   int          // messages between two pauses
	Pause   time.Duration
}

type memberPlan struct {
	Dial      []int
	Keep      int
	Work      time.Duration // for each message
	Queue     int           // how many messages Take accepts ahead of that work
	Uplink    int           // bytes per second
	Publishes bool
	Late      bool // it joins after plan.Early messages of each publisher
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// drawPlan returns a flood for every fifth seed, which is more than a topic holds for a peer. Only a publisher's
// sole peer may be slow in a flood. In the other plans even the slowest node stays within that backlog.
func drawPlan(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := plan{Shape: pick(r, "line", "star", "ring", "full", "random")}
	p.Link.Latency = pick[time.Duration](r, 1, 10, 50, 200) * time.Millisecond
	p.Link.Jitter = p.Link.Latency / pick[time.Duration](r, 4, 100)
	p.Link.BytesPerSecond = pick(r, 0, 4<<20, 64<<20)
	flood := seed%5 == 4
	nodes, publishers := 2+r.IntN(5), 1+r.IntN(2)
	if flood {
		nodes = 2 + r.IntN(2)
		p.Bytes = pick(r, 0, 0, 300, 256<<10)
		p.Count = min(11_000, 22<<20/max(p.Bytes, 1)) / publishers
		p.Burst = p.Count
	} else {
		p.Bytes = pick(r, 0, 40, 1000, 20_000, 500_000)
		p.Count = min(pick(r, 10, 100, 1500), 2<<20/max(p.Bytes, 1))
		p.Burst, p.Pause = pick(r, 1, 30, p.Count), pick[time.Duration](r, 1, 5, 20)*time.Millisecond
	}
	for i := range nodes {
		m := memberPlan{Dial: drawDials(r, p.Shape, i, nodes), Keep: pick(r, 0, 0, 1, 4, 100, 5000)}
		if !flood {
			m.Work, m.Uplink = pick[time.Duration](r, 0, 0, 1, 20, 100)*time.Millisecond, pick(r, 0, 0, 0, 200<<10)
		}
		p.Members = append(p.Members, m)
	}
	for _, i := range r.Perm(nodes)[:publishers] {
		p.Members[i].Publishes = true
	}
	if flood && nodes == 2 && publishers == 1 {
		receiver := slices.IndexFunc(p.Members, func(m memberPlan) bool { return !m.Publishes })
		p.Members[receiver].Work = pick[time.Duration](r, 0, 1500, 3000, 20_000, 100_000) * time.Microsecond
		if p.Bytes == 0 { // the package comment gives the limit for larger messages
			p.Members[receiver].Queue = pick(r, 0, 64, 1000)
		}
	}
	if !flood && r.IntN(2) == 0 {
		p.Members = append(p.Members, memberPlan{Dial: r.Perm(nodes)[:1+r.IntN(2)], Late: true})
		p.Early = r.IntN(p.Count + 1)
	}
	return p
}

func drawDials(r *rand.Rand, shape string, i, nodes int) []int {
	switch {
	case i == 0:
		return nil
	case shape == "star":
		return []int{0}
	case shape == "full":
		return r.Perm(i)
	case shape == "random":
		return r.Perm(i)[:1+r.IntN(i)]
	case shape == "ring" && i == nodes-1 && i > 1:
		return []int{0, i - 1}
	}
	return []int{i - 1}
}

// Every node takes each message exactly once. A late node takes what its peers have kept, and all later messages.
func TestCampaign(t *testing.T) {
	for seed := range long.Seeds(long.Width(10, 40), 300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := drawPlan(seed)
			t.Logf("%+v", p)
			simulateOn(t, seed, p.Link, p.play)
		})
	}
}

func (p plan) play(w *world) {
	var members []*member
	join := func(late bool) {
		for i, m := range p.Members {
			if m.Late == late {
				members = append(members, w.member(fmt.Sprint(i), m))
			}
		}
		w.sleep(30 * time.Second) // until the sessions run
	}
	join(false)
	early := slices.Clone(members)
	before := p.publish(w, early, 0, p.Early)
	w.awaitRest(members...)
	join(true)
	w.awaitRest(members...)
	kept := 0
	for _, late := range members[len(early):] {
		for _, i := range late.Dial {
			kept = max(kept, min(before, early[i].keeps()))
		}
		w.GreaterOrEqual(len(late.handled), kept, "kept messages of the late node")
		kept = len(late.handled)
	}
	rest := p.publish(w, early, p.Early, p.Count)
	w.awaitRest(members...)

	for _, m := range members {
		want := before + rest
		if m.Late {
			want = kept + rest
		}
		w.Equal(want, len(m.handled), "messages of node %s", m.name)
	}
	w.Empty(w.violations)
}

// publish lets all publishers send their messages from one number to another at once, and returns how many those are.
func (p plan) publish(w *world, members []*member, from, to int) (count int) {
	w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
		for _, m := range members {
			if m.Publishes {
				count += to - from
				s.Go("publish", func(ctx context.Context) error { return p.publishAt(ctx, m, from, to) })
			}
		}
		return nil
	}))
	return count
}

func (p plan) publishAt(ctx context.Context, m *member, from, to int) (err error) {
	for n := from; n < to && err == nil; n++ {
		err = m.Publish(ctx, note{m.name, n, make([]byte, p.Bytes)})
		if err == nil && (n+1)%p.Burst == 0 {
			err = env.Sleep(ctx, p.Pause)
		}
	}
	return err
}
