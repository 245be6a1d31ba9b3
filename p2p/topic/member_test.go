package topic_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

type note struct {
	Author string
	Number int
	Text   []byte
}

type noteID struct {
	author string
	number int
}

// member is a simulated node that counts the notes which it takes.
type member struct {
	*topic.Topic[note]
	memberPlan
	name     string
	handled  map[noteID]bool
	repeats  int
	failures []mesh.Failed
}

func (w *world) member(name string, p memberPlan) *member {
	m := &member{memberPlan: p, name: name, handled: map[noteID]bool{}}
	var busyUntil stm.Var[time.Time]
	var err error
	m.Topic, err = topic.New(w.ctx, topic.Config[note]{
		Name: "notes", Version: 1, MessageBytes: 1 << 20, Keep: p.Keep,
		Verify: func(note) error { return nil },
		Take: func(tx *stm.Tx, n note) {
			if p.Work > 0 {
				tx.Check(env.Reached(tx, busyUntil.Get(tx).Add(-time.Duration(p.Queue)*p.Work)))
				busyUntil.Set(tx, slices.MaxFunc([]time.Time{env.Time(tx), busyUntil.Get(tx)}, time.Time.Compare).Add(p.Work))
			}
			tx.OnCommit(func() { m.handle(noteID{n.Author, n.Number}) })
		},
	})
	w.NoError(err)
	network, err := w.net.Join(w.ctx, p2p.PeerID(name), simnet.NodeConfig{BytesPerSecond: p.Uplink})
	w.NoError(err)
	c := mesh.Config{Network: network, Sessions: []mesh.Session{m.Session()}, Scores: w}
	c.Tracer = func(_ context.Context, f mesh.Failed) { m.failures = append(m.failures, f) }
	for _, i := range p.Dial {
		c.Dial = append(c.Dial, fmt.Sprint(i))
	}
	w.scope.Go(name, func(ctx context.Context) error { return mesh.Run(ctx, c) })
	return m
}

func (m *member) handle(id noteID) {
	if m.handled[id] {
		m.repeats++
	}
	m.handled[id] = true
}

func (m *member) keeps() int { return cmp.Or(m.Keep, 1024) }

func (w *world) sleep(d time.Duration) { w.NoError(env.Sleep(w.ctx, d)) }

// awaitRest returns once no member has taken a message for a minute. It fails as soon as one has taken a
// message twice, since that message may circle for ever.
func (w *world) awaitRest(members ...*member) {
	for quiet, before := 0, -1; quiet < 60; quiet++ {
		total := 0
		for _, m := range members {
			w.Zero(m.repeats, "messages that node %s has taken again", m.name)
			total += len(m.handled)
		}
		if total != before {
			quiet, before = 0, total
		}
		w.sleep(time.Second)
	}
}
