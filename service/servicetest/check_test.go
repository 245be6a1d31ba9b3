package servicetest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/internal/child"
	"github.com/synodkit/synod/service/servicetest"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func withBug(bug string) servicetest.Config[*fileMachine, edit] {
	return servicetest.Config[*fileMachine, edit]{
		Open: func(_ context.Context, _ *registry.Scope, dir string) (*fileMachine, error) {
			return openFileMachine(dir, bug)
		},
		Commands:  edits(),
		State:     func(_ context.Context, m *fileMachine) (string, error) { return fmt.Sprint(m.committed), nil },
		Canonical: true,
	}
}

// tracingWorks tries it, since a sandbox, a debugger or an old kernel can rule it out on Linux too.
func tracingWorks(t *testing.T) bool {
	const probe = "probe"
	if child.Job() == probe {
		child.Begin()
		child.Finish()
	}
	if child.Job() != "" { // the parent has not skipped this child's test
		return true
	}
	_, err := child.Run(t.Context(), child.Config{Test: t.Name(), Job: probe, TempDir: t.TempDir(), KillAtWrite: 1})
	if errors.Is(err, child.ErrNoTracing) {
		return false
	}
	require.NoError(t, err)
	return true
}

func TestFindsEachFault(t *testing.T) {
	long.SkipUnlessWide(t)
	canTrace := tracingWorks(t)
	faults := map[error][]string{
		servicetest.ErrEarlyEffects:       {"autocommit", "deletes at once", "Sync flushes everything"},
		servicetest.ErrSplitCommit:        {"rows first", "records first", "records first, on another goroutine", "large commits split", "file overwritten in place"},
		servicetest.ErrBlindApply:         {"reads committed rows"},
		servicetest.ErrViewChanged:        {"view reads at Save", "views share a buffer", "view sees the open transaction"},
		servicetest.ErrOldStateKept:       {"restore merges", "restore keeps one table"},
		servicetest.ErrNotCanonical:       {"saves in map order", "saves a transaction number", "saves the process ID", "saves the time"},
		servicetest.ErrNondeterministic:   {"reads the clock", "reads the clock in seconds"},
		servicetest.ErrLossySnapshot:      {"restore drops a row"},
		servicetest.ErrRestart:            {"stores nothing", "Sync does nothing"},
		servicetest.ErrInterruptedRestore: {"staging directory stays", "staged rows stay"},
	}
	for fault, bugs := range faults {
		for _, bug := range bugs {
			t.Run(bug, func(t *testing.T) {
				needsTracing := fault == servicetest.ErrSplitCommit || bug == "staged rows stay"
				if needsTracing && !canTrace {
					t.Skip("without ptrace it is found only by chance")
				}
				t.Parallel()
				err := servicetest.Find(t, withBug(bug))
				require.ErrorIs(t, err, fault)
				t.Log(err)
			})
		}
	}
}

func TestPassesCorrectMachines(t *testing.T) {
	t.Run("a/name (with) [odd|signs]+", func(t *testing.T) {
		c := withBug("")
		c.Commands[0].Text = fmt.Sprint(os.Getpid()) // the children make other commands
		servicetest.Check(t, c)
		require.ErrorIs(t, servicetest.Find(t, withBug("autocommit")), servicetest.ErrEarlyEffects, "the children run the second machine")
	})
	for _, quirk := range []string{"none, but a view blocks Commit", "none, but the empty state has no snapshot", "saves in map order"} {
		t.Run(quirk, func(t *testing.T) {
			t.Parallel()
			c := withBug(quirk)
			c.Commands = c.Commands[:2]
			c.Canonical = false
			servicetest.Check(t, c)
		})
	}
}

func TestCallerMayChangeItsDirectory(t *testing.T) {
	t.Chdir("../internal/child")
	require.ErrorIs(t, servicetest.Find(t, withBug("autocommit")), servicetest.ErrEarlyEffects)
}

func TestCallerMaySilenceItsOutput(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer null.Close()
	stdout := os.Stdout
	defer func() { os.Stdout = stdout }()
	os.Stdout = null
	require.ErrorIs(t, servicetest.Find(t, withBug("autocommit")), servicetest.ErrEarlyEffects)
}

func TestMachineThatIsNotDurableMustStartEmpty(t *testing.T) {
	type plain struct {
		service.Machine[edit, struct{}]
	}
	err := servicetest.Find(t, servicetest.Config[plain, edit]{
		Open: func(_ context.Context, _ *registry.Scope, dir string) (plain, error) {
			m, err := openFileMachine(dir, "autocommit")
			if err == nil {
				m.committed = m.rows
			}
			return plain{m}, err
		},
		Commands: edits(),
		State: func(_ context.Context, m plain) (string, error) {
			return fmt.Sprint(m.Machine.(*fileMachine).rows), nil
		},
	})
	require.ErrorIs(t, err, servicetest.ErrNotEmpty)
}

func TestRefusesAConfigThatProvesNothing(t *testing.T) {
	c := withBug("")
	c.Commands = nil
	require.ErrorIs(t, servicetest.Find(t, c), servicetest.ErrConfig)

	c = withBug("")
	c.State = func(context.Context, *fileMachine) (string, error) { return "", nil }
	require.ErrorIs(t, servicetest.Find(t, c), servicetest.ErrConfig)

	c = withBug("")
	shared := t.TempDir()
	c.Open = func(context.Context, *registry.Scope, string) (*fileMachine, error) {
		return openFileMachine(shared, "")
	}
	require.ErrorIs(t, servicetest.Find(t, c), servicetest.ErrConfig)
}

func TestReportsAChildThatEndsEarly(t *testing.T) {
	if child.Job() != "" {
		t.Fatal("the port is taken")
	}
	require.ErrorContains(t, servicetest.Find(t, withBug("")), "the port is taken")
}

type diskMachine struct{ *service.DiskMap }

func (m diskMachine) Apply(ctx context.Context, _ uint64, e edit) ([]byte, error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) ([]byte, error) {
		old, err := m.Get(tx, e.Key)
		if e.Text == "" {
			m.Delete(tx, e.Key)
			return old, err
		}
		return old, errors.Join(err, m.Set(tx, e.Key, append(old, e.Text...)))
	})
}

func TestDiskMap(t *testing.T) {
	long.SkipUnlessWide(t)
	servicetest.Check(t, servicetest.Config[diskMachine, edit]{
		Open: func(ctx context.Context, s *registry.Scope, dir string) (diskMachine, error) {
			db, err := pebble.Open(s, dir, pebble.Config{})
			if err != nil {
				return diskMachine{}, err
			}
			m, err := service.OpenDiskMap(ctx, db, "rows")
			return diskMachine{m}, err
		},
		Commands: []edit{{"a", "1"}, {"b", "2"}, {"b", "3"}, {"a", ""}},
		State: func(ctx context.Context, m diskMachine) (string, error) {
			return stm.Atomically(ctx, func(tx *stm.Tx) (string, error) {
				var text strings.Builder
				for e, err := range m.From(tx, "") {
					if err != nil {
						return "", err
					}
					fmt.Fprintf(&text, "%q", e)
				}
				return text.String(), nil
			})
		},
		Canonical: true,
	})
}

type memoryMachine struct{ *service.Map[string, string] }

func (m memoryMachine) Apply(ctx context.Context, index uint64, e edit) (uint64, error) {
	if e.Text == "" {
		return 0, service.Reject(errors.New("no text"))
	}
	text := fmt.Sprint(e.Text, service.Now(ctx), service.Version(ctx))
	return index, stm.Do(ctx, func(tx *stm.Tx) error {
		m.Set(tx, e.Key, text)
		return nil
	})
}

func TestMap(t *testing.T) {
	servicetest.Check(t, servicetest.Config[memoryMachine, edit]{
		Open: func(context.Context, *registry.Scope, string) (memoryMachine, error) {
			return memoryMachine{service.NewMap[string, string]()}, nil
		},
		Commands: edits(),
		State: func(ctx context.Context, m memoryMachine) (string, error) {
			return stm.Query(ctx, func(tx *stm.Tx) string { return fmt.Sprint(m.Get(tx, "a")) })
		},
		Canonical: true,
		Version:   2,
	})
}
