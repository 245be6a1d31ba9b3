package stm

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

type link struct {
	next *link
	mark int
}

// lasso is a list of three links, whose last points back to one of them.
func lasso(to int) *link {
	links := []*link{{}, {}, {}}
	links[0].next, links[1].next, links[2].next = links[1], links[2], links[to]
	return links[0]
}

// holdingItsStart is a slice whose last element is its own first n elements.
func holdingItsStart(n int) []any {
	s := make([]any, 2)
	s[1] = s[:n]
	return s
}

// differentValues returns values of which no two are equal, at new addresses each time.
func differentValues() []any {
	type wrapper struct{ n int }
	shared := []int{1, 2}
	return []any{
		nil, false, true, 0, 1, int8(1), uint64(1), uint64(1<<40 + 1), 1.0, 1.5, math.NaN(), 1 + 1i, 1 + 2i, 2 + 1i,
		"", "a", "b", [2]string{"a\x00", ""}, [2]string{"a", "\x00"}, [2]string{"", "a\x00"},
		[]byte(nil), []byte{}, []byte{1}, []byte{2}, [][]int{{0}, {}}, [][]int{{}, {0}}, []int{1, 2}, []int{1, 3},
		[]any{nil, 1}, []any{1, nil}, []any{1, int8(1)}, []any{int8(1), 1},
		[]*struct{}{nil, {}}, []*struct{}{{}, nil}, []*struct{}{nil, nil}, []*int{nil, new(0)}, []*int{new(0), nil},
		map[int]int(nil), map[int]int{}, map[int]int{1: 1}, map[int]int{2: 1}, map[int]int{1: 2},
		[]map[int]bool{{0: false}, {}}, []map[int]bool{{}, {0: false}},
		wrapper{1}, wrapper{2}, &wrapper{1}, &wrapper{2}, lasso(0), lasso(1), lasso(2), &link{mark: 1},
		[][]int{shared, shared}, [][]int{shared, shared[:1]}, holdingItsStart(0), holdingItsStart(1), holdingItsStart(2),
		[]any{strings.Repeat("x", printLimit/2), new(1)}, []any{strings.Repeat("x", printLimit/2), new(2)},
	}
}

// stateOf returns the state in which v holds x.
func stateOf(m *Model, v *Var[any], x any) State {
	return m.Run("", func(tx *Tx) error {
		v.Set(tx, x)
		return nil
	}).Next
}

func TestValuesAreToldApartExactlyIfTheyDiffer(t *testing.T) {
	m, v := new(Model), NewVar[any](nil)
	states, prints := map[State]bool{}, map[uint64]bool{}
	again := differentValues()
	for i, x := range differentValues() {
		what := fmt.Sprintf("value %d, a %T", i, x)
		state, hash := stateOf(m, v, x), printOf([]any{x})
		require.False(t, states[state] || prints[hash], "%s is taken for an earlier one", what)
		states[state], prints[hash] = true, true
		require.Equal(t, state, stateOf(m, v, again[i]), what)
		require.Equal(t, hash, printOf([]any{again[i]}), what)
	}
}

func TestModelComparesBeyondTheLimitOfDebugMode(t *testing.T) {
	m, v, long := new(Model), NewVar[any](nil), strings.Repeat("x", 2*printLimit)
	require.NotEqual(t, stateOf(m, v, []any{long, new(1)}), stateOf(m, v, []any{long, new(2)}))
}

func TestModelRefusesValuesThatItCannotCompare(t *testing.T) {
	for _, x := range []any{func() {}, make(chan int), new(sync.Mutex)} {
		require.Contains(t, caught(func() { stateOf(new(Model), NewVar[any](nil), x) }), "a Model cannot tell values")
	}
}
