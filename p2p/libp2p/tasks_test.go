package libp2p

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
)

func TestNoTaskIsLostAtTheEnd(t *testing.T) {
	tasks, ran := newTasks(), 0
	for _, name := range []string{"first", "second"} {
		require.True(t, tasks.start(name, nil))
	}
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Stop()
		tasks.serve(t.Context(), s)
		return nil
	}))
	require.Len(t, tasks.close(), 2)
	require.False(t, tasks.start("late", nil))
	tasks.apart("late", func() { ran++ })
	tasks.background("late", func() { ran++ })
	require.Equal(t, 2, ran)
}

func TestStreamIsFreedAlsoAfterItsLinkHasEnded(t *testing.T) {
	onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
		c := m.connect("a")
		s := m.open('a').(*stream)
		s.link.end()
		s.Reset(7)
		require.Equal(t, "open a, reset a 7", m.did(0))
		m.net.Disconnect(textID('a'), 0)
		_, err := newStream(s.link, c.stream(), answer{})
		require.ErrorAs(t, err, new(*GoneError))
		require.Equal(t, "reset a 1007", m.did(0))
		require.Empty(t, s.link.all())
	})
}

func TestEndOfTheNetworkRunsTasksThatHaveNotBegun(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.net.tasks = newTasks() // nobody serves these
		m.connect("a").arrive()
		m.stop()
		require.Equal(t, "reset a 1007", m.did(0))
	})
}

func TestConnectionThatGetsNoTaskIsLeftAlone(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.net.tasks.close()
		m.connect("a")
		require.Empty(t, m.named(m.net.Connected))
		require.Empty(t, m.did(0))
	})
}
