package simtest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
)

// Finds is for planted bugs: it runs Check on a scenario that has one, replays the failure from its line, and gives Check's report. It fails t if there is no
// failure, or if the replay does not fail. A run whose history could not be judged, as with history.ErrTooHard, is no failure here.
func Finds(t testing.TB, scenario Scenario, opts ...Option) (report string) {
	t.Helper()
	var unjudged atomic.Pointer[error]
	scenario = onlyVerdicts(scenario, &unjudged)
	report = caught(t, func(t testing.TB) { Check(t, scenario, opts...) })
	_, line, replays := strings.Cut(report, variable+"='")
	switch {
	case report == "" && unjudged.Load() != nil:
		t.Fatalf("simtest: the planted bug was not found, and a run had no verdict: %v", *unjudged.Load())
	case report == "":
		t.Fatal("simtest: the planted bug was not found")
	case replays:
		line, _, _ = strings.Cut(line, "'")
		if r := Replay(t, line, scenario, opts...); r.Err == nil {
			t.Fatalf("simtest: the replay does not fail: %s", report)
		}
	}
	return report
}

// inconclusive is an error of a checker that says nothing about the program. Package history has such errors, and
// to import it would make every user of simtest depend on porcupine.
type inconclusive interface {
	error
	Inconclusive()
}

// onlyVerdicts returns a scenario that passes in place of an inconclusive error, and keeps the first of those.
func onlyVerdicts(scenario Scenario, first *atomic.Pointer[error]) Scenario {
	return func(ctx context.Context) error {
		err := scenario(ctx)
		if _, ok := errors.AsType[inconclusive](err); ok {
			first.CompareAndSwap(nil, &err)
			return nil
		}
		return err
	}
}

// catcher is a testing.TB that fails in the place of another.
type catcher struct {
	testing.TB
	said string
}

func (c *catcher) Fatalf(format string, args ...any) {
	c.said = fmt.Sprintf(format, args...)
	panic(c)
}

func (c *catcher) Fatal(args ...any) { c.Fatalf("%s", fmt.Sprint(args...)) }

// caught is what f says when it fails; "" if it does not.
func caught(t testing.TB, f func(t testing.TB)) (said string) {
	c := &catcher{TB: t}
	defer func() {
		if r := recover(); r != nil && r != any(c) {
			panic(r)
		}
		said = c.said
	}()
	f(c)
	return ""
}
