package follow_test

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/follow"
)

// station is one of three in a ring. Who has the token passes it on.
type station struct {
	next rule.Peer
	has  *rule.Var[bool]
}

type token struct{}

func ring() rule.World[*station] {
	return rule.World[*station]{Peers: []rule.Peer{0, 1, 2}, Once: true, Table: rule.Table[*station]{
		Name: "ring",
		New: func(s *rule.Space) *station {
			return &station{(s.Self() + 1) % 3, rule.Durable(s, "has", s.Self() == 0)}
		},
		Rules: []rule.Rule[*station]{
			rule.Upon("pass", func(tx *rule.Tx, s *station) bool { return tx.Given("has the token", s.has.Get(tx)) }, func(tx *rule.Tx, s *station) {
				s.has.Set(tx, false)
				tx.Send(s.next, token{})
			}),
			rule.On("take", func(*rule.Tx, *station, token) bool { return true }, func(tx *rule.Tx, s *station, _ token) { s.has.Set(tx, true) }),
		},
	}}
}

// holder compares the one variable of the traces: who has the token, or -1 while it is under way.
func holder(tx *rule.Tx, ps []*station, s follow.State) error {
	want, err := follow.At[int64](s, "holder")
	got := int64(-1)
	for i, p := range ps {
		if p.has.Get(tx) {
			got = int64(i)
		}
	}
	if err == nil && got != want {
		err = fmt.Errorf("holder is %d, not %d", got, want)
	}
	return err
}

// Two traces in the format of Apalache and Quint: in the second one the token goes the wrong way round.
func Example() {
	for _, name := range []string{"ring", "ring_wrong"} {
		f, err := os.Open("testdata/" + name + ".itf.json")
		if err != nil {
			fmt.Println(err)
			return
		}
		trace, err := follow.ReadITF(f)
		if err == nil {
			err = follow.Follow(ring(), trace, holder, 1)
		}
		fmt.Println(len(trace), "states:", err)
		_ = f.Close()
	}
	// Output:
	// 7 states: <nil>
	// 3 states: follow: the rules do not lead to state 2 of the trace
	//     nothing is done: holder is -1, not 2
	//     p1 take from p0: follow_test.token{}: holder is 1, not 2
	//     p0 pass is blocked by: has the token
	//     p1 pass is blocked by: has the token
	//     p2 pass is blocked by: has the token
}

// A program's log with one JSON object on each line is a trace too. Here the token skips station 1.
func ExampleReadNDJSON() {
	trace, err := follow.ReadNDJSON(strings.NewReader(`{"holder": 0}
{"holder": -1}
{"holder": 2}
`))
	if err == nil {
		err = follow.Follow(ring(), trace, holder, 1)
	}
	if deviation, ok := errors.AsType[*follow.Deviation](err); ok {
		fmt.Println("the rules do not allow line", deviation.At+1)
	}
	// Output: the rules do not allow line 3
}
