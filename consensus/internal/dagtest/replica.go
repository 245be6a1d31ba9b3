package dagtest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/rule"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Epoch returns the first epoch of n members for one of them, or for an observer if self is n. Its
// timers expire at once.
func Epoch(t *testing.T, n, self int) host.Epoch {
	members := make([]consensus.Member, n)
	for i := range members {
		members[i] = consensus.Member{ID: assure.ID(i), Weight: 1}
	}
	set, err := consensus.NewSet(members...)
	check(t, err)
	return host.Epoch{First: 1, Members: set, Self: rule.Peer(self)}
}

// Replica is a protocol's rules, with a host that always has work and finds every batch valid.
type Replica struct {
	Round   uint64
	Decided []host.Decide
	Asked   host.Validate  // the last request
	Sent    []rule.Message // to peers
	Fired   []string       // rules with their bindings
	Starved bool           // no batch of another member arrives
	Tick    uint64         // of its next batch

	t       *testing.T
	turn    func(message any)
	answers []any
	build   *host.Build
	stated  map[chain.Hash]dag.Vertex // by batch; headers of version 1 are taken at their word
}

// Start returns a replica that has just started, and has learned these decisions.
func Start[P any](t *testing.T, f host.Family[P], e host.Epoch, learned ...host.Decide) *Replica {
	r := &Replica{t: t, stated: map[chain.Hash]dag.Vertex{}}
	m, err := rule.Open(t.Context(), f.Table(e), rule.Wiring{Self: e.Self, Out: r.take,
		Trace: func(_ context.Context, f rule.Fired) { r.Fired = append(r.Fired, f.Rule+" "+f.Binding) }})
	check(t, err)
	r.turn = func(message any) {
		check(t, m.Post(t.Context(), rule.Host, message))
		check(t, m.Turn(t.Context()))
	}
	var height uint64
	for _, d := range learned {
		height = d.Height
		r.Receive(host.Learned{Decide: d})
	}
	r.Receive(host.Applied{Height: height, Restored: true})
	return r
}

func (r *Replica) take(_ context.Context, ms []rule.Message) error {
	for _, m := range ms {
		switch x := m.Body.(type) {
		case host.Entered:
			r.Round = x.Round
			if x.Idle {
				r.answers = append(r.answers, host.Work{View: x.View})
			}
		case host.Validate:
			r.Asked = x
			v := r.stated[x.Body]
			if !r.Starved {
				r.answers = append(r.answers, host.Validated{Token: x.Token, Body: x.Body, Valid: true, Bytes: int(v.Bytes), Tick: v.Tick})
			}
		case host.Build:
			r.build = &x
		case host.Decide:
			r.Decided = append(r.Decided, x)
		default:
			r.Sent = append(r.Sent, m)
		}
	}
	return nil
}

// Receive runs the rules on a message, and on the host's answers other than Built and Applied.
func (r *Replica) Receive(message any) {
	if f, ok := message.(dag.Signed); ok && dag.NewVertex(f).Version > 0 {
		r.stated[f.Value.Batch] = dag.NewVertex(f)
	}
	for r.answers = append(r.answers, message); len(r.answers) > 0; r.answers = r.answers[1:] {
		r.turn(r.answers[0])
	}
}

// Propose answers the open Build, and returns the new header. It reports false if there is none.
func (r *Replica) Propose() (f dag.Signed, ok bool) {
	if r.build == nil {
		return f, false
	}
	token, before := r.build.Token, len(r.Sent)
	r.build = nil
	r.Receive(host.Built{Token: token, Body: Batch(fmt.Sprint(token)), Tick: r.Tick})
	if len(r.Sent) > before {
		f, ok = r.Sent[before].Body.(dag.Signed)
	}
	return f, ok
}

// Leaders lists the leaders of the decisions, as in "1b 1c | 2c".
func (r *Replica) Leaders() string {
	return r.list(func(d host.Decide) (names []string) {
		c, err := dag.New(dag.Shape{}).CommitOf(d)
		check(r.t, err)
		for _, l := range c.Leaders {
			names = append(names, fmt.Sprintf("%d%c", l.Round, 'a'+rune(l.Author)))
		}
		return names
	})
}

// Order lists the batches of the decisions, as Leaders does.
func (r *Replica) Order() string {
	return r.list(func(d host.Decide) (names []string) {
		for _, b := range d.Bodies {
			names = append(names, strings.TrimRight(string(b[:]), "\x00"))
		}
		return names
	})
}

func (r *Replica) list(names func(host.Decide) []string) string {
	var all []string
	for _, d := range r.Decided {
		all = append(all, strings.Join(names(d), " "))
	}
	return strings.Join(all, " | ")
}

// Batch returns a hash that spells a name.
func Batch(name string) (h chain.Hash) {
	copy(h[:], name)
	return h
}
