package folder

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAFileDatedAheadHidesNoWriter(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(StoreDir(dir), 0o700))
	date := func(name string, at time.Time) {
		path := filepath.Join(StoreDir(dir), name)
		assert.NoError(t, os.WriteFile(path, nil, 0o600))
		assert.NoError(t, os.Chtimes(path, at, at))
	}
	synctest.Test(t, func(t *testing.T) {
		date("ahead", time.Now().Add(time.Hour))
		date("LOCK", time.Now())
		require.NoError(t, CheckUnwritten(t.Context(), 2*touchPause, []string{dir}))
		time.AfterFunc(touchPause+watchPause/2, func() { date("LOCK", time.Now()) })
		require.ErrorIs(t, CheckUnwritten(t.Context(), 2*touchPause, []string{dir}), ErrInUse)
	})
}
