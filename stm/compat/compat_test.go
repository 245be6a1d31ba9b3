package compat_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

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
