package trial

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func execute(t *testing.T, args string, subjects ...Subject) (string, error) {
	var out strings.Builder
	err := Command(t.Context(), "go run .", subjects, strings.Fields(args), &out)
	return out.String(), err
}

// needing returns a subject that fails with seed 1 once all of some events have taken place. With only the
// last of several, another oracle objects.
func needing(events ...int) Subject {
	return Subject{Name: "app/toy", Run: func(ctx context.Context, t *Trial) error {
		var seen []int
		for number := range 4 * t.Episodes {
			if _, ok := t.Event(number); ok && slices.Contains(events, number) {
				t.Logf(ctx, "event %d", number)
				seen = append(seen, number)
			}
		}
		switch {
		case t.Seed != 1:
		case len(seen) == len(events):
			return Violated("wanted", "%v", seen)
		case slices.Contains(seen, events[len(events)-1]):
			return Violated("other", "%v", seen)
		}
		return nil
	}}
}

func TestFailureShrinksToACommandThatReplaysIt(t *testing.T) {
	for want, events := range map[string][]int{"2,11": {2, 11}, "15": {15}, "none": nil} {
		out, err := execute(t, "--seeds 3 --shrink 100", needing(events...))
		require.ErrorIs(t, err, ErrFailed)
		require.ErrorContains(t, err, "1 of 3")
		args := regexp.MustCompile(`go run \. (.*)`).FindStringSubmatch(out)[1]
		require.Equal(t, "--subject app/toy --seed 1 --episodes 4 --events "+want, args)
		_, err = execute(t, args, needing(events...))
		require.ErrorContains(t, err, "wanted")
	}
}

func TestEventsDrawTheSameWithoutTheOthers(t *testing.T) {
	draw := func(p Plan) (first, second uint64) {
		trial := &Trial{Plan: p}
		if r, ok := trial.Event(0); ok {
			first = r.Uint64()
		}
		r, _ := trial.Event(1)
		return first, r.Uint64()
	}
	first, second := draw(Plan{Seed: 1})
	skipped, alone := draw(Plan{Seed: 1, Events: []int{1}})
	_, other := draw(Plan{Seed: 2})
	require.Equal(t, []uint64{0, second}, []uint64{skipped, alone})
	require.NotContains(t, []uint64{first, other}, second)
}

func TestShardsRunEachSeedOnce(t *testing.T) {
	var mu sync.Mutex
	var seeds []uint64
	s := Subject{Name: "a", Run: func(_ context.Context, t *Trial) error {
		mu.Lock()
		defer mu.Unlock()
		seeds = append(seeds, t.Seed)
		return nil
	}}
	for _, shard := range []string{"0/3", "1/3", "2/3"} {
		_, err := execute(t, "--first 5 --seeds 7 --shard "+shard, s)
		require.NoError(t, err)
	}
	require.ElementsMatch(t, []uint64{5, 6, 7, 8, 9, 10, 11}, seeds)
	_, err := execute(t, "--seeds 1 --shard 1/2", s)
	require.ErrorContains(t, err, "no run was made")
}

func TestLongCampaignNeedsEveryPath(t *testing.T) {
	s := Subject{Name: "a", Paths: []string{"rare"}, Run: func(_ context.Context, t *Trial) error {
		if t.Seed == 150 {
			t.Reach("rare")
		}
		return nil
	}}
	_, err := execute(t, "--seeds 10", s)
	require.NoError(t, err)
	_, err = execute(t, "--seeds 10 --long", s)
	require.ErrorIs(t, err, ErrUnreached)
	out, err := execute(t, "--long", s)
	require.NoError(t, err)
	require.Contains(t, out, "PASS: 200 runs, 1 of 1 paths reached")
}

func TestStopEndsTheCampaign(t *testing.T) {
	_, err := execute(t, "--seeds 9 --stop --parallel 1", needing())
	require.ErrorContains(t, err, "1 of 2")
}

func TestInterruptedCampaignIsIncomplete(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	s := Subject{Name: "a", Run: func(context.Context, *Trial) error {
		interrupt()
		return nil
	}}
	var out strings.Builder
	err := Command(ctx, "", []Subject{s}, strings.Fields("--seeds 9 --parallel 1"), &out)
	require.NoError(t, err, "a script may end a campaign with a signal")
	require.NotContains(t, out.String(), "PASS")
	require.Contains(t, out.String(), "INCOMPLETE: 1 runs")
}

// writes passes on what is written to it.
type writes chan string

func (w writes) Write(p []byte) (int, error) { w <- string(p); return len(p), nil }

func TestARunThatHangsIsNamed(t *testing.T) {
	out, said := make(writes, 100), ""
	hangs := Subject{Name: "a", Run: func(context.Context, *Trial) error { said = <-out; return nil }}
	c := Campaign{Subjects: []Subject{hangs}, First: 7, Seeds: 1, Shards: 1, Episodes: 2, Parallel: 1, SlowAfter: time.Millisecond}
	require.NoError(t, c.Run(t.Context(), out))
	require.Equal(t, "SLOW a, seed 7, has run for 1ms. Replay it with:\n  --subject a --seed 7 --episodes 2\n", said)
}

func TestBadArguments(t *testing.T) {
	for args, want := range map[string]string{
		"--seeds 0":                          "minimum is 1",
		"--for -1s":                          "minimum is 0",
		"--shard 2/2":                        "0 <= I < N",
		"--subject to":                       "must be one of app/toy, b",
		"--events 1":                         "needs --seed",
		"--subject toy --seed 2 --events 99": "no such event",
		"--seed 1":                           "needs one --subject",
		"--seed 1 --seeds 2":                 "cannot be combined",
		"--subject toy --seed 1 --events x":  "numbers with commas",
	} {
		_, err := execute(t, args, needing(), Subject{Name: "b"})
		require.ErrorContains(t, err, want, args)
	}
	_, err := execute(t, "", needing(), needing())
	require.ErrorContains(t, err, "two subjects")
	require.Equal(t, `'it'\''s $x'`, quoted("it's $x"))
}
