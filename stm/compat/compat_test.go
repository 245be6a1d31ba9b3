package compat_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/compat"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestSameProgramsOnAnacrolix(t *testing.T) {
	long.SkipUnlessWide(t)
	source, err := os.ReadFile("programs_test.go")
	require.NoError(t, err)
	changed := strings.Replace(string(source), "github.com/synodkit/synod/stm/compat", "github.com/anacrolix/stm", 1)
	require.NotContains(t, changed, "synodkit")
	file := filepath.Join(t.TempDir(), "programs_test.go")
	require.NoError(t, os.WriteFile(file, []byte(changed), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-v", "-timeout=1m", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, strings.Count(changed, "\nfunc Test"), strings.Count(string(out), "--- PASS"))
}

func TestContextsInBothWorlds(t *testing.T) {
	program := func(ctx context.Context) error {
		limited, cancel := env.WithTimeout(ctx, 1)
		defer cancel()
		done, stop := compat.ContextDoneVar(limited)
		defer stop()
		_, err := compat.AtomicallyContext(limited, take(compat.NewVar(0), 1))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		_, err = compat.AtomicallyContext(ctx, compat.VoidOperation(func(tx *compat.Tx) { tx.Assert(done.Get(tx)) }))
		return err
	}
	require.NoError(t, program(t.Context()))
	require.NoError(t, sim.Run(1, program).Err)
}

func TestCustomVarIgnoresOnlyAnEqualValueThatHasNotChanged(t *testing.T) {
	for _, changed := range []bool{false, true} {
		for _, next := range []int{1, 2} {
			v := compat.NewCustomVar(1, func(int, int) bool { return changed })
			step := new(stm.Model).Run("", func(tx *stm.Tx) error {
				v.Set(compat.WrapTx(tx), next)
				return nil
			})
			require.Equal(t, changed || next != 1, len(step.Writes) == 1, "changed: %v, next: %d", changed, next)
		}
	}
}

func TestContextDoneVarOfAnEndedContextAndAfterItsStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		stopped, stop := compat.ContextDoneVar(ctx)
		stop()
		cancel()
		late, stop := compat.ContextDoneVar(ctx)
		defer stop()
		require.True(t, compat.AtomicGet(late))
		synctest.Wait()
		require.False(t, compat.AtomicGet(stopped))
	})
}

func TestTxPrintsItsTypeAndAddress(t *testing.T) {
	tx := new(compat.Tx)
	require.Equal(t, fmt.Sprintf("*compat.Tx %p", tx), tx.String())
}

// One transaction can use Vars of both APIs.
func Example() {
	migrated, native := compat.NewVar(10), stm.NewVar(0)
	compat.Atomically(compat.VoidOperation(func(tx *compat.Tx) {
		migrated.Set(tx, migrated.Get(tx)-3)
		native.Set(tx.Native(), 3)
	}))
	fmt.Println(migrated.Native().Load(context.Background()), compat.AtomicGet(compat.WrapVar(native)))
	// Output: 7 3
}
