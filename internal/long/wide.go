package long

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

// wideVariable is not a flag, because go test ./... would pass a flag to packages that lack it.
const wideVariable = "SYNOD_WIDE"

// Wide reports whether SYNOD_WIDE=1 or -long is set. It panics if the variable is neither empty, 0
// nor 1. Call it within a test: the cache of go test does not notice earlier reads of a variable.
func Wide() bool {
	switch value := os.Getenv(wideVariable); value {
	case "", "0":
		return On()
	case "1":
		return true
	default:
		panic(fmt.Sprintf("long: %s is %q instead of 0 or 1", wideVariable, value))
	}
}

// Runs reports whether a scenario runs on an entry, such as a protocol's name or a seed. The wide
// form runs every entry, and the quick form only those listed.
func Runs[T comparable](entry T, quick ...T) bool {
	return Wide() || slices.Contains(quick, entry)
}

// Width returns quick by default, and wide in the wide and long forms.
func Width(quick, wide int) int {
	if Wide() {
		return wide
	}
	return quick
}

// SkipUnlessWide skips a test in the quick form.
func SkipUnlessWide(t testing.TB) {
	t.Helper()
	if !Wide() {
		t.Skipf("runs with %s=1", wideVariable)
	}
}
