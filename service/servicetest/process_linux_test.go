package servicetest_test

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/service/internal/child"
	"github.com/synodkit/synod/service/servicetest"
)

func TestLeavesNothingBehind(t *testing.T) {
	temp := t.TempDir() // a killed child does not remove its own
	if child.Job() == "" {
		t.Setenv("TMPDIR", temp)
		t.Setenv("GOTMPDIR", temp)
	}
	require.Error(t, servicetest.Find(t, withBug("deletes at once")))

	files, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.Empty(t, files)
	_, err = syscall.Wait4(-1, nil, syscall.WNOHANG|syscall.WALL, nil)
	require.ErrorIs(t, err, syscall.ECHILD)
}
