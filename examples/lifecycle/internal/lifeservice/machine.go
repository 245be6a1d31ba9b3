package lifeservice

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// The commands of the three releases. Each replaces or deletes a key's value, and counts the writes.
type (
	commandV1 struct {
		Key    string
		Value  []byte
		Delete bool
		Expect int // unless it is 0, the count must be a multiple of it
	}
	commandV2 struct {
		Key    string
		Value  []byte
		Delete bool
		Expect int
		TTL    time.Duration // after which the count starts again
	}
	command struct {
		Key    string
		Value  []byte
		Delete bool
		Expect int
		TTL    time.Duration
		Tag    string
	}
)

func (c commandV1) newest() command { return command{c.Key, c.Value, c.Delete, c.Expect, 0, ""} }
func (c commandV2) newest() command { return command{c.Key, c.Value, c.Delete, c.Expect, c.TTL, ""} }

// The stored values of the three releases.
type (
	recordV1 struct {
		Count int
		Value []byte
	}
	recordV2 struct {
		Count   int
		Value   []byte
		Expires time.Time
	}
	record struct {
		Count   int
		Value   []byte
		Expires time.Time
		Tag     string
	}
)

func (r record) v1() recordV1     { return recordV1{r.Count, r.Value} }
func (r record) v2() recordV2     { return recordV2{r.Count, r.Value, r.Expires} }
func (r recordV1) newest() record { return record{Count: r.Count, Value: r.Value} }
func (r recordV2) newest() record { return record{r.Count, r.Value, r.Expires, ""} }

type result struct {
	Count   int
	Expires time.Time
}

// machine is the state machine of the release whose commands are C.
type machine[C any] struct {
	table
	upgrade func(C) command
}

type durableMachine[C any] struct {
	machine[C]
	service.Durable
}

func (m machine[C]) Apply(ctx context.Context, _ uint64, c C) (result, error) {
	return apply(ctx, m.table, m.upgrade(c))
}

func (m machine[C]) Reclaims(c C) bool { return m.upgrade(c).Delete }

func (m machine[C]) WriteState(tx *stm.Tx, w io.Writer) error {
	return m.each(tx, func(key string, r record) {
		fmt.Fprintln(w, key, r.Count, r.Expires.UnixMicro(), r.Tag, len(r.Value))
		_, _ = w.Write(r.Value) // the campaign's writer does not fail
	})
}

func apply(ctx context.Context, t table, c command) (result, error) {
	version, now := service.Version(ctx), service.Now(ctx)
	if c.TTL != 0 && version < 2 || c.Tag != "" && version < 3 {
		return result{}, service.Reject(errors.New("the command needs a later version"))
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) (result, error) {
		old, err := t.get(tx, c.Key)
		if !old.Expires.IsZero() && !now.Before(old.Expires) {
			old = record{}
		}
		switch {
		case err != nil:
			return result{}, err
		case c.Delete:
			t.remove(tx, c.Key)
			return result{Count: old.Count}, nil
		case c.Expect > 0 && old.Count%c.Expect != 0:
			return result{}, service.Reject(fmt.Errorf("the count is %d, and no multiple of %d", old.Count, c.Expect))
		}
		r := record{Count: old.Count + 1, Value: c.Value, Tag: c.Tag}
		if c.TTL != 0 {
			r.Expires = now.Add(c.TTL).Truncate(time.Microsecond)
		}
		return result{r.Count, r.Expires}, t.put(tx, c.Key, r)
	})
}
