package service

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// crowdedTable is an endpoint whose sessions are evicted by other clients.
type crowdedTable struct {
	*session.Table
	applied    int
	loseAnswer bool
	result     []byte
}

func (c *crowdedTable) evictAll() { c.Table = session.NewTable(c.Clock+1, c.Clock+1, nil) }

func (c *crowdedTable) explain(*stm.Tx) error { return ErrUnavailable }

func (c *crowdedTable) attempt(_ context.Context, request wire.Request) (response wire.Response, _ error) {
	if batch, err := session.DecodeBatch(request.Body); err == nil {
		response.Body, _ = c.Apply(batch, func(uint64, []byte) ([]byte, error) { c.applied++; return c.result, nil })
	}
	response.Clock = c.Clock
	if c.loseAnswer {
		c.loseAnswer = false
		c.evictAll()
		return response, marked(ErrUnavailable, ErrUncertain)
	}
	return response, nil
}

func TestEvictedSession(t *testing.T) {
	simulate(t, 1, nil, func(w *world) {
		crowded := &crowdedTable{Table: session.NewTable(0, 0, nil)}
		s := newSender(crowded, time.Second, localBytesPerTimeout)
		w.scope.Go("sender", s.run)
		for range 2 {
			w.NoError(second(s.submit(w.ctx, nil)), "an eviction between commands goes unnoticed")
			crowded.evictAll()
		}
		w.NoError(second(s.proposeOnce(w.ctx, "key", nil)))
		crowded.loseAnswer = true
		_, err := s.submit(w.ctx, nil)
		w.ErrorIs(err, ErrSessionExpired)
		w.ErrorIs(err, ErrUncertain)
		w.Equal(4, crowded.applied)
	})
}

func TestRepeatedKeyWithADroppedResult(t *testing.T) {
	simulate(t, 1, nil, func(w *world) {
		crowded := &crowdedTable{Table: session.NewTable(0, 0, nil), result: make([]byte, 7<<20)}
		s := newSender(crowded, time.Second, localBytesPerTimeout)
		for _, key := range []string{"a", "b", "c", "d", "e"} {
			w.NoError(second(s.proposeOnce(w.ctx, key, nil)))
		}
		raw, err := s.proposeOnce(w.ctx, "a", nil)
		w.Equal(5, crowded.applied)
		_, err = codecs[int, int]{}.decodeResult(raw, err)
		w.ErrorIs(err, ErrResult)
		w.ErrorContains(err, "has run before")
		w.ErrorIs(second(s.proposeOnce(w.ctx, "a", []byte{1})), ErrKeyReused)
	})
}
