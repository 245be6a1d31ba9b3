package canon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

type stamped struct {
	time.Time
	N int
}

type overriding struct {
	time.Time
	N int
}

func (o overriding) AppendBinary(b []byte) ([]byte, error) { return append(b, byte(o.N)), nil }

type overridingGeneric[T any] struct {
	time.Time
	N T
}

func (*overridingGeneric[T]) AppendBinary(b []byte) ([]byte, error) { return append(b, 7), nil }

func requireRoundTrip[T any](t *testing.T, x T) {
	t.Helper()
	got, rest, ok := take[T](put(x))
	require.True(t, ok)
	require.Empty(t, rest)
	require.Equal(t, x, got)
}

func TestInheritedMethodsLoseNoField(t *testing.T) {
	at := time.Unix(1_700_000_000, 5).UTC()
	requireRoundTrip(t, stamped{at, 7})
	requireRoundTrip(t, struct{ stamped }{stamped{at, 7}})
	requireRoundTrip(t, struct{ *time.Time }{&at})
	requireRoundTrip(t, struct{ *time.Time }{})
	_, _, ok := take[struct{ *time.Time }](put(at))
	require.False(t, ok)
}

func TestEmbeddingKeepsStoredBytesReadable(t *testing.T) {
	at := time.Unix(1_700_000_000, 5).UTC()
	got, _, ok := take[stamped](put(at))
	require.True(t, ok)
	require.Equal(t, stamped{Time: at}, got)
	require.Equal(t, "custom canon.stamped", For[stamped]().Schema)

	type cached struct {
		time.Time
		cache map[int]int
	}
	require.Equal(t, put(at), put(struct{ time.Time }{at}))
	require.Equal(t, put(at), put(cached{Time: at, cache: map[int]int{}}))
	require.Equal(t, []byte{1, 0, 0, 0, 7}, put(overriding{at, 7}))
	require.Equal(t, []byte{1, 0, 0, 0, 7}, put(overridingGeneric[int]{at, 7}))
}
