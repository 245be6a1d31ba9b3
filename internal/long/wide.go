package long

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

// wideVariable is not a flag, because go test ./... would pass a flag to packages that lack it.
const wideVariable = "SYNOD_WIDE"

// gateValue selects the wide form for all tests but those that ask [Slow].
const gateValue = "gate"

// Cost is the class of a test, which decides whether the gate runs its wide form.
type Cost int

const (
	usual Cost = iota

	// Slow is for a test whose wide form takes about 10 s of processor time or more, and for which the gate
	// has no time. Name it within the test's own function, since the stage slow of .ci/run finds the test by that.
	Slow
)

// Wide reports whether SYNOD_WIDE is 1 or gate, or -long is set. It panics on a value that it does not know.
// Call it within a test: the cache of go test does not notice earlier reads of a variable.
func Wide() bool { return usual.Wide() }

// Runs reports whether a scenario runs on an entry, such as a protocol's name or a seed. The wide
// form runs every entry, and the quick form only those listed.
func Runs[T comparable](entry T, quick ...T) bool { return usual.Runs(entry, quick...) }

// Width returns quick by default, and wide in the wide and long forms.
func Width(quick, wide int) int { return usual.Width(quick, wide) }

// SkipUnlessWide skips a test in the quick form.
func SkipUnlessWide(t testing.TB) {
	t.Helper()
	usual.SkipUnlessWide(t)
}

// Wide is [Wide] for a test of this cost.
func (c Cost) Wide() bool {
	switch value := os.Getenv(wideVariable); value {
	case "", "0":
		return On()
	case gateValue:
		return On() || c != Slow
	case "1":
		return true
	default:
		panic(fmt.Sprintf("long: %s is %q instead of 0, 1 or %s", wideVariable, value, gateValue))
	}
}

// Runs is [Runs] for a test of this cost.
func (c Cost) Runs[T comparable](entry T, quick ...T) bool {
	return c.Wide() || slices.Contains(quick, entry)
}

// Width is [Width] for a test of this cost.
func (c Cost) Width(quick, wide int) int {
	if c.Wide() {
		return wide
	}
	return quick
}

// SkipUnlessWide is [SkipUnlessWide] for a test of this cost.
func (c Cost) SkipUnlessWide(t testing.TB) {
	t.Helper()
	if !c.Wide() {
		t.Skipf("runs with %s=1", wideVariable)
	}
}
