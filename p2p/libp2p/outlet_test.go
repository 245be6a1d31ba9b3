package libp2p

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"
)

type deadlineHook struct {
	network.MuxedStream
	called func()
}

func (h deadlineHook) SetDeadline(time.Time) error      { h.called(); return nil }
func (h deadlineHook) SetWriteDeadline(time.Time) error { h.called(); return nil }

// A writer that is released before yamux has the deadline would write everything, unpaced.
func TestDeadlineIsSetBeforeTheWriterIsReleased(t *testing.T) {
	for _, set := range []func(*outStream, time.Time) error{(*outStream).SetDeadline, (*outStream).SetWriteDeadline} {
		s := &outStream{outlet: newOutlet()}
		s.MuxedStream = deadlineHook{called: func() { require.False(t, s.late) }}
		require.NoError(t, set(s, time.Unix(1, 0)))
		require.True(t, s.late)
	}
}
