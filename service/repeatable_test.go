package service

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type repeatableBytes struct{ host.SnapshotBytes }

func (repeatableBytes) Repeatable() bool { return true }

// watchingWriter notes whether a store has any key while it is written to.
type watchingWriter struct {
	bytes.Buffer
	store  store.Store
	copied bool
}

func (w *watchingWriter) Write(b []byte) (int, error) {
	for range w.store.Scan(nil, nil) {
		w.copied = true
	}
	return w.Buffer.Write(b)
}

func TestBackupOfARepeatableViewNeedsNoCopy(t *testing.T) {
	backUp := func(view View) *watchingWriter {
		w := &watchingWriter{store: store.NewMemory()}
		_, err := host.Backups{Store: w.store}.Write(t.Context(), w, chain.Hash{}, 1, stateView{View: view, deferred: stm.NewVar[error](nil)})
		require.NoError(t, err)
		return w
	}
	plain, repeatable := backUp(host.SnapshotBytes("state")), backUp(repeatableBytes{[]byte("state")})
	require.True(t, plain.copied)
	require.False(t, repeatable.copied)
	require.Equal(t, plain.Bytes(), repeatable.Bytes())
}
