package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	// cursorsMax bounds the unnamed receivers that read different parts of one view at a time. Others wait.
	cursorsMax = 4
	// cursorsReserved more are for members, each of which gets at most cursorsPerMember.
	cursorsReserved  = 4
	cursorsPerMember = 2
	// cursorIdle is how long a cursor stays with a receiver that has stopped asking.
	cursorIdle = 30 * time.Second
	// readLimit is how long a request waits for a cursor. That keeps moving, and the receiver asks again.
	readLimit = 2 * time.Second
)

// cursor is one pass over a view, which pauses until more is wanted. It keeps its last chunks, so that
// a lost answer does not cost another pass.
type cursor struct {
	pass   int    // counts restarts; 0 before the first
	wanted uint64 // it reads the chunks below this number
	next   uint64
	window [][]byte // the chunks before next; at most chunksMax
	asked  time.Time
	member string // whose it is
}

func (c cursor) has(n uint64) bool { return n < c.next && c.next-n <= uint64(len(c.window)) }

// chunk returns chunk n with its CRC, or ErrUnavailable. A zero deadline is none.
func (l *loan) chunk(ctx context.Context, member string, n uint64, deadline time.Time) ([]byte, error) {
	now := env.Now(ctx)
	at, err := stm.Query(ctx, func(tx *stm.Tx) *stm.Var[cursor] { return l.steer(tx, member, n, now) })
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	if at == nil {
		return nil, fmt.Errorf("%w: too many passes over the view at %d are in progress", ErrUnavailable, l.Index)
	}
	return stm.Atomically(ctx, func(tx *stm.Tx) ([]byte, error) {
		switch c := at.Get(tx); {
		case c.has(n):
			return c.window[uint64(len(c.window))-(c.next-n)], nil
		case l.phase.Get(tx) >= loanEnding:
			return nil, fmt.Errorf("%w: the view at %d has been closed", ErrUnavailable, l.Index)
		case !deadline.IsZero() && env.Reached(tx, deadline):
			return nil, fmt.Errorf("%w: the view at %d has been read up to chunk %d of %d", ErrUnavailable, l.Index, c.next, n)
		}
		return nil, stm.ErrRetry
	})
}

// steer returns a cursor that has chunk n or is on its way there, or nil if all are in use elsewhere.
func (l *loan) steer(tx *stm.Tx, member string, n uint64, now time.Time) *stm.Var[cursor] {
	usable := l.cursors[:cursorsMax]
	left := cursorsMax
	if member != "" {
		usable = l.cursors[:]
		left = cursorsPerMember
	}
	var free *stm.Var[cursor]
	for _, at := range usable {
		switch c := at.Get(tx); {
		case c.pass > 0 && c.member == member && (c.has(n) || n == c.wanted || n+1 == c.wanted):
			c.wanted, c.asked = max(c.wanted, n+1), now
			at.Set(tx, c)
			return at
		case c.pass == 0:
			free = at
		case now.Sub(c.asked).Abs() >= cursorIdle:
			free = cmp.Or(free, at)
		case c.member == member:
			left--
		}
	}
	if free == nil || left <= 0 {
		return nil
	}
	free.Set(tx, cursor{pass: free.Get(tx).pass + 1, wanted: n + 1, asked: now, member: member})
	return free
}

var errRestarted = errors.New("the snapshot is read again from its beginning")

// follow makes the passes of one cursor, until ctx ends or the view fails.
func (l *loan) follow(ctx context.Context, at *stm.Var[cursor]) error {
	for last := 0; ; {
		pass, err := stm.Query(ctx, func(tx *stm.Tx) int {
			tx.Check(at.Get(tx).pass != last)
			return at.Get(tx).pass
		})
		if err == nil {
			last, err = pass, l.fill(ctx, at, pass)
		}
		if err != nil && !errors.Is(err, errRestarted) {
			return err
		}
	}
}

// fill makes one pass. It withholds the last chunk until the data has proved to be that of the manifest.
func (l *loan) fill(ctx context.Context, at *stm.Var[cursor], pass int) error {
	add := func(sealed []byte) error {
		return cmp.Or(ctx.Err(), stm.Do(ctx, func(tx *stm.Tx) error {
			c := at.Get(tx)
			if c.pass != pass {
				return errRestarted
			}
			tx.Check(c.next < c.wanted)
			c.next, c.window = c.next+1, append(slices.Clone(c.window[max(0, len(c.window)+1-chunksMax):]), sealed)
			at.Set(tx, c)
			return nil
		}))
	}
	var last []byte
	err := l.pass(ctx, func(n uint64, sealed []byte, chain Digest) error {
		if n+1 < l.chunks() {
			return add(sealed)
		}
		last = sealed
		if chain != l.Digest {
			return ErrNotRepeatable
		}
		return nil
	})
	if err != nil || last == nil {
		return cmp.Or(err, ErrNotRepeatable)
	}
	return add(last)
}
