package service

import (
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/stm"
)

// patch keeps what is nil, and clears what points to a zero value.
type patch struct {
	Deadline *time.Time
	Workers  *[]string
	Labels   *map[string]string
	Tags     []string `json:",omitempty"`
	Parent   **int
}

func (p patch) setFields() string {
	return fmt.Sprint(p.Deadline != nil, p.Workers != nil, p.Labels != nil, p.Tags != nil)
}

func emptyPatch() patch {
	return patch{Deadline: new(time.Time), Workers: new([]string), Labels: new(map[string]string), Tags: []string{}}
}

func TestCommandArrivesAsItWasSent(t *testing.T) {
	everyShape(t, func(w *world) {
		w.program = build(atVersion(0), func(tx *stm.Tx, m *Map[string, string], c patch) { m.Set(tx, "set", c.setFields()) })
		members := w.cluster()
		client := clientOf[patch](members...)
		send(w, client, emptyPatch())
		w.expectValue("set", "true true true true", members...)

		err := second(client.Propose(w.ctx, patch{Parent: new(*int)}))
		refuses(w.Assertions, err, ErrInvalid, "a **int points to a nil pointer")
	})
}

func TestQueryAndAnswerArriveAsTheyWereSent(t *testing.T) {
	const echo Query[patch, patch] = "echo"
	simulate(t, 1, raft.Protocol(), func(w *world) {
		c, _ := w.ownNode()
		c.Queries = []Handler{echo.Handle(func(_ *stm.Tx, p patch) (patch, error) { return p, nil })}
		r, err := Open(w.ctx, w.scope, c, newTally())
		w.NoError(err)
		answer, err := echo.Ask(w.ctx, r, emptyPatch())
		w.NoError(err)
		w.Equal(emptyPatch(), answer)
		w.ErrorIs(second(echo.Ask(w.ctx, r, patch{Parent: new(*int)})), ErrInvalid)
	})
}

func TestQueryWithAnUnknownFilterIsRefused(t *testing.T) {
	type filtered struct {
		Name, Tenant string
		Archived     *bool
	}
	const newer = Query[filtered, int](countQuery)
	simulate(t, 1, raft.Protocol(), func(w *world) {
		client := w.admin(w.sole())
		w.add(client, 2)
		n, err := newer.Ask(w.ctx, client, filtered{Name: "n"})
		w.NoError(err)
		w.Equal(2, n)
		for _, argument := range []filtered{{Name: "n", Tenant: "alice"}, {Name: "n", Archived: new(false)}} {
			w.ErrorIs(second(newer.Ask(w.ctx, client, argument)), ErrUnknownCommand)
		}
	})
}
