package proptest_test

import (
	"context"
	"io"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
)

func fifoWith(bug string) proptest.Kit {
	return newList(prop.Props{Order: prop.FIFO, Capacity: 2, Full: prop.Waits}, bug).kit()
}

// withSources returns a sound kit whose sources have passed through wrap.
func withSources(wrap func(sources int, s proptest.Source) proptest.Source) proptest.Kit {
	return proptest.Kit{Name: "wrapped", New: func(ctx context.Context, n int) (prop.Sink[int], []proptest.Source) {
		sink, sources := fifoWith("").New(ctx, n)
		for i, s := range sources {
			sources[i] = wrap(n, s)
		}
		return sink, sources
	}}
}

// The kit fails with an error of its own, in one of the stages of Check only.
func TestCheckReportsEachOfItsStages(t *testing.T) {
	for broken, text := range map[string]string{"sequence": "sequence", "simulation": "simulation 0", "tasks": "production", "calls": "production"} {
		stage, sequenceSources := "sequence", 0
		k := withSources(func(sources int, s proptest.Source) proptest.Source {
			switch {
			case stage == "sequence":
				sequenceSources = sources
			case stage == "tasks" && sources == sequenceSources:
				stage = "calls"
			}
			if stage != broken {
				return s
			}
			return func(*stm.Tx) (int, int, error) { return 0, 0, io.EOF }
		})
		err := k.Check(func(seed uint64, scenario func(context.Context) error) (uint64, error) {
			stage = "simulation"
			defer func() { stage = "tasks" }()
			return simulate(seed, scenario)
		}, 10)
		require.ErrorIs(t, err, io.EOF, broken)
		require.ErrorContains(t, err, text)
		require.ErrorContains(t, err, k.Name)
	}
}

func TestCheckSimulatesEachSeedTwiceAndComparesTheTraces(t *testing.T) {
	var seeds []uint64
	err := fifoWith("").Check(func(seed uint64, _ func(context.Context) error) (uint64, error) {
		seeds = append(seeds, seed)
		return uint64(len(seeds) / 6), nil
	}, 3)
	require.ErrorContains(t, err, "simulation 2: two traces of one seed")
	require.Equal(t, []uint64{0, 0, 1, 1, 2, 2}, seeds)
}

func TestRunFailsItsTest(t *testing.T) {
	const child = "PROPTEST_CHILD"
	if os.Getenv(child) != "" {
		proptest.Run(t, fifoWith("rejects"), simulate, 10)
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRunFailsItsTest$")
	cmd.Env = append(os.Environ(), child+"=1")
	out, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "--- FAIL: TestRunFailsItsTest/rejects")
}

func TestSequenceFindsBugsByItselfAndListsTheSteps(t *testing.T) {
	for _, bug := range []string{
		"not transactional", "wrong end", "one too many", "rejects", "twice taken", "forgets at close", "open after close", "waits after close",
	} {
		var reports string
		for seed := range uint64(40) {
			if err := fifoWith(bug).Sequence(t.Context(), proptest.Choices(seed)); err != nil {
				reports += err.Error() + "\n"
			}
		}
		require.Regexp(t, bug+`: \[.+\] gives \[.+\], not \[.+\], after \[\[.*put \d+`, reports)
	}
}

// watchedSink reports each Put, and again if it commits.
type watchedSink struct {
	prop.Sink[int]
	report func(v int, committed bool)
}

func (w watchedSink) Put(tx *stm.Tx, v int) (prop.Lost[int], error) {
	w.report(v, false)
	tx.OnCommit(func() { w.report(v, true) })
	return w.Sink.Put(tx, v)
}

func TestSequenceComposesDistinctPutsAndUndoesSomeThatNeedNotWait(t *testing.T) {
	undone, composed := false, false
	for seed := range uint64(40) {
		puts, waited, previous := map[int]bool{}, false, false
		report := func(v int, committed bool) {
			_, seen := puts[v]
			require.Equal(t, committed, seen, "value %d", v)
			composed = composed || committed && previous
			puts[v], previous = committed, committed
		}
		k := proptest.Kit{New: func(_ context.Context, n int) (prop.Sink[int], []proptest.Source) {
			l := newList(prop.Props{Order: prop.FIFO, Capacity: 200, Full: prop.Waits}, "")
			return watchedSink{l, report}, slices.Repeat([]proptest.Source{func(tx *stm.Tx) (int, int, error) {
				v, missed, err := l.take(tx)
				if err != nil {
					waited = true
				}
				return v, missed, err
			}}, n)
		}}
		require.NoError(t, k.Sequence(t.Context(), proptest.Choices(seed)))
		for _, committed := range puts {
			undone = undone || !committed && !waited
		}
	}
	require.True(t, undone)
	require.True(t, composed)
}

func TestEachCheckUsesEverySource(t *testing.T) {
	for name, check := range map[string]func(proptest.Kit, uint64) error{
		"Sequence": func(k proptest.Kit, seed uint64) error { return k.Sequence(t.Context(), proptest.Choices(seed)) },
		"Tasks": func(k proptest.Kit, seed uint64) error {
			_, err := simulate(seed, k.Tasks)
			return err
		},
		"Calls": func(k proptest.Kit, seed uint64) error {
			_, err := simulate(seed, k.Calls)
			return err
		},
	} {
		made := 0
		lastIsWrong := withSources(func(sources int, s proptest.Source) proptest.Source {
			made++
			if made%sources != 0 || sources == 1 {
				return s
			}
			return func(tx *stm.Tx) (int, int, error) {
				v, _, err := s(tx)
				return v, 1, err
			}
		})
		var found error
		for seed := uint64(0); seed < 20 && found == nil; seed++ {
			found = check(lastIsWrong, seed)
		}
		require.Regexp(t, `take from \d.* gives .*\d+, missed 1`, found, name)
	}
}

func TestTasksFindsAValueAfterTheEnd(t *testing.T) {
	k := withSources(func(_ int, s proptest.Source) proptest.Source {
		ends := stm.NewVar(0)
		return func(tx *stm.Tx) (int, int, error) {
			v, missed, err := s(tx)
			if err == prop.ErrClosed {
				ends.Set(tx, ends.Get(tx)+1)
			}
			if ends.Get(tx) == 2 {
				return 1, 0, nil
			}
			return v, missed, err
		}
	})
	_, err := simulate(1, k.Tasks)
	require.ErrorContains(t, err, "3 values are left after the last ErrClosed")
}

func TestOnceClosesAPrimitiveThatIsNoBroadcast(t *testing.T) {
	once := prop.Props{Order: prop.FIFO, Capacity: 1, Full: prop.Rejects, Once: true}
	require.NoError(t, newList(once, "").kit().Check(simulate, 5))
	require.Error(t, newList(once, "twice").kit().Check(simulate, 5))
}
