package dagtest

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/rule"
)

// Parse returns the headers of a DAG. Rounds are separated by ";". Members are the letters from a on,
// and a capital is an equivocator's second header. "ab:acd" gives a and b links to the latest earlier
// headers of a, c and d, and "ab" alone to all first headers of the round before. Batches spell "3a".
func Parse(text string) []dag.Signed { return ParseWith(text, unchanged) }

func unchanged(f dag.Signed) dag.Header { return f.Value }

// ParseWith is like Parse, and lets edit change each header before others link to it.
func ParseWith(text string, edit func(dag.Signed) dag.Header) (headers []dag.Signed) {
	latest, previous := map[rune]dag.Ref{}, ""
	for i, line := range strings.Split(text, ";") {
		earlier, current := maps.Clone(latest), ""
		for group := range strings.FieldsSeq(line) {
			authors, links, _ := strings.Cut(group, ":")
			var parents []dag.Ref
			for _, name := range cmp.Or(links, previous) {
				parents = append(parents, earlier[name])
			}
			for _, name := range authors {
				f := Header(uint64(i+1), name, parents)
				f.Value = edit(f)
				headers, latest[name] = append(headers, f), dag.RefOf(f)
				if unicode.IsLower(name) {
					current += string(name)
				}
			}
		}
		previous = current
	}
	return headers
}

// Header returns one header, whose author is named as in [Parse].
func Header(round uint64, name rune, parents []dag.Ref) dag.Signed {
	parents = slices.SortedFunc(slices.Values(parents), func(a, b dag.Ref) int { return cmp.Compare(a.Author, b.Author) })
	return dag.Signed{Author: rule.Peer(unicode.ToLower(name) - 'a'), Slot: round, Value: dag.NewHeader(Batch(fmt.Sprintf("%d%c", round, name)), 0, parents)}
}

// Full returns so many further rounds of four members with all links.
func Full(rounds int) string { return strings.Repeat("; abcd", rounds) }

// randomDAG has four members and sparse links. Nobody else links to c for up to 25 rounds, which is
// beyond the depth of garbage collection. If equivocates is set, d has two headers in each round.
func randomDAG(random *rand.Rand, equivocates bool, edit func(dag.Signed) dag.Header) []dag.Signed {
	authors, text, shunned := "abcd", "", random.IntN(26)
	if equivocates {
		authors += "D"
	}
	for round := range 36 {
		text += ";"
		for _, author := range authors {
			links, omitted := "abc"+string(authors[3+random.IntN(len(authors)-3)]), random.IntN(7)
			if round >= 4 && round < 4+shunned && author != 'c' {
				omitted = 2
			}
			if omitted < len(links) {
				links = links[:omitted] + links[omitted+1:]
			}
			text += fmt.Sprintf(" %c:%s", author, links)
		}
	}
	return ParseWith(authors+text+Full(16), edit)
}

// switching lets the members begin version 1 one by one, with skewed clocks and more bytes than blocks
// hold. d goes back and forth.
func switching(random *rand.Rand) func(dag.Signed) dag.Header {
	from, pace := random.Perm(12), 1+random.Uint64N(10)
	return func(f dag.Signed) dag.Header {
		if f.Slot < uint64(from[f.Author]) || f.Author == 3 && random.IntN(2) == 0 {
			return f.Value
		}
		f.Value.Bytes = random.Uint32N(host.SlotBytesMax / 10)
		return f.Value.WithTick(1 + (f.Slot+random.Uint64N(3))/pace)
	}
}

// weighing is like switching, and the members go on to version 3. Some batches of d are oversized.
func weighing(random *rand.Rand) func(dag.Signed) dag.Header {
	earlier, from := switching(random), random.Perm(24)
	return func(f dag.Signed) dag.Header {
		f.Value = earlier(f)
		if dag.NewVertex(f).Version == 0 || f.Slot < uint64(from[f.Author]) {
			return f.Value
		}
		if f.Author == 3 && random.IntN(4) == 0 {
			f.Value.Bytes = host.SlotBytesMax + 1
		}
		return f.Value.WithWeights()
	}
}

// SameOrder requires that a random DAG has one order, with no batch twice, however its headers arrive,
// whenever a replica prunes, and from whichever decision it resumes. deliver makes a header acceptable.
func SameOrder[P any](t *testing.T, f host.Family[P], seed uint64, equivocates bool, deliver func(*Replica, dag.Signed)) {
	random := rand.New(rand.NewPCG(seed, 0))
	sameOrder(t, f, seed, randomDAG(random, equivocates, unchanged), deliver)
	sameOrder(t, f, seed, randomDAG(random, equivocates, switching(random)), deliver)
	sameOrder(t, f, seed, randomDAG(random, equivocates, weighing(random)), deliver)
}

func sameOrder[P any](t *testing.T, f host.Family[P], seed uint64, headers []dag.Signed, deliver func(*Replica, dag.Signed)) {
	random, observer := rand.New(rand.NewPCG(seed, 1)), Epoch(t, 4, 4)
	unpruned := Start(t, f, observer)
	for _, h := range headers {
		deliver(unpruned, h)
	}
	want := unpruned.Decided
	batches := slices.Sorted(strings.FieldsSeq(strings.ToLower(strings.ReplaceAll(unpruned.Order(), "|", ""))))
	if len(batches) < 100 || len(slices.Compact(batches)) != len(batches) {
		t.Fatalf("seed %d: too few batches, or two of one member and round: %s", seed, unpruned.Order())
	}
	for _, from := range []int{0, random.IntN(len(want))} {
		r := Start(t, f, observer, want[max(from-1, 0):from]...)
		for window := range slices.Chunk(headers, 1+random.IntN(40)) {
			for _, i := range random.Perm(len(window)) {
				deliver(r, window[i])
			}
			r.Receive(host.Applied{Height: uint64(from + len(r.Decided))})
		}
		if !reflect.DeepEqual(r.Decided, want[from:]) {
			t.Fatalf("seed %d: after height %d the order is\n%s\nwant the end of\n%s", seed, from, r.Order(), unpruned.Order())
		}
	}
}
