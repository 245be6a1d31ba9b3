package cell

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
)

// wordBox has room for one first letter, and concatenates the words that share it.
func wordBox() *Mailbox[byte, string] {
	return NewMailbox(1, func(s string) byte { return s[0] }, func(a, b string) string { return a + b })
}

func TestBlockedSendMergesWhenItsKeyArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		m := wordBox()
		var sent atomic.Int32
		for _, word := range []string{"a", "b", "c", "d", "e", "d", "d"} {
			go func() {
				if _, err := prop.Send(ctx, m, word); err == nil {
					sent.Add(1)
				}
			}()
			synctest.Wait()
		}
		short, stop := context.WithTimeout(ctx, time.Second)
		defer stop()
		_, err := m.Send(short, "d")
		require.ErrorIs(t, err, context.DeadlineExceeded, "one sender of the key gives up, and the others stay")
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { // the mailbox stays full
			_, _ = m.Take(tx)
			_, err := m.Put(tx, "d")
			return err
		}))
		synctest.Wait()
		require.EqualValues(t, 4, sent.Load())
		cancel()
		synctest.Wait()
		got, err := prop.Recv(ctx, m)
		require.NoError(t, err)
		require.Equal(t, "dddd", got)
		require.Nil(t, m.blocked.Load(ctx))
	})
}

type rejectingBox struct{ *Mailbox[byte, string] }

func (rejectingBox) Put(*stm.Tx, string) (prop.Lost[string], error) {
	return prop.Lost[string]{}, prop.ErrFull
}

func TestSendUsesThePutOfAnEmbeddingType(t *testing.T) {
	_, err := prop.Send(t.Context(), rejectingBox{wordBox()}, "a")
	require.ErrorIs(t, err, prop.ErrFull)
}

func TestChangeOfAFullMailboxWakesNoSenderOfAnotherKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int32
		key := func(word string) byte {
			if word[0] != 'a' {
				attempts.Add(1)
			}
			return word[0]
		}
		m := NewMailbox(1, key, func(a, b string) string { return a + b })
		for _, word := range []string{"a", "b", "c", "d"} {
			go func() { _, _ = m.Send(t.Context(), word) }()
			synctest.Wait()
		}
		require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error { // a key comes and goes before its sender runs
			for _, word := range []string{"b", "a"} {
				_, _ = m.Take(tx)
				_, _ = m.Put(tx, word)
			}
			return nil
		}))
		synctest.Wait()
		before := attempts.Load()
		_, err := m.Send(t.Context(), "a")
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, before, attempts.Load())
	})
}
