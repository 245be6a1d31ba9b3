package snapshot

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	// RequestBytes is the length of every request.
	RequestBytes = 8 + 8 + 1 + len(Digest{})
	// AnswerBytesMax bounds an answer.
	AnswerBytesMax = chunksMax * (chunkBytes + crcBytes)

	chunksMax = 48          // in an answer
	lease     = time.Minute // for which a request keeps a snapshot from being pruned

	// queueing is how much longer than the fastest answer an answer should take, so that votes and
	// heartbeats on the same link are not held up.
	queueing = 100 * time.Millisecond
)

// request asks for count chunks of the snapshot id. With a count of 0 it asks for a manifest at
// index least or later, preferably that of id. An empty answer means that there is no such snapshot.
type request struct {
	least, from uint64
	count       uint8
	id          Digest
}

func (q request) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, q.least)
	return append(append(binary.BigEndian.AppendUint64(b, q.from), q.count), q.id[:]...)
}

// Wanted returns the index from which on a snapshot was last asked for in vain, or 0 if there is
// one by now. It lets a host take snapshots on demand.
func (s *Store) Wanted(tx *stm.Tx) uint64 {
	if wanted := s.wanted.Get(tx); wanted > 0 {
		if m, _ := s.Latest(tx); m.Index < wanted {
			return wanted
		}
	}
	return 0
}

// Serve answers one request of Fetch. It offers no snapshot below index floor. It waits only for a
// view of Keeper.Offer, and at most two seconds.
func (s *Store) Serve(ctx context.Context, raw []byte, floor uint64) ([]byte, error) {
	return s.ServeMember(ctx, "", raw, floor)
}

// ServeMember is Serve for a receiver with a proven name, whose passes over a view nobody else can
// take or move. The name "" stands for all other receivers.
func (s *Store) ServeMember(ctx context.Context, member string, raw []byte, floor uint64) ([]byte, error) {
	if len(raw) != RequestBytes || raw[16] > chunksMax {
		return nil, fmt.Errorf("%w: a request of %d bytes; it must have %d and ask for at most %d chunks", ErrMalformed, len(raw), RequestBytes, chunksMax)
	}
	q := request{max(binary.BigEndian.Uint64(raw), floor, 1), binary.BigEndian.Uint64(raw[8:]), raw[16], Digest(raw[17:])}
	now := env.Now(ctx)
	p, err := stm.Query(ctx, func(tx *stm.Tx) *Snapshot {
		p := s.pin(tx, func(r record) bool { return r.state == complete && r.id == q.id && r.Index >= q.least })
		if p == nil && q.count == 0 {
			p = s.pin(tx, func(r record) bool { return r.state == complete && r.Index >= q.least })
		}
		if p == nil {
			s.wanted.Set(tx, q.least)
			return nil
		}
		s.wanted.Set(tx, 0)
		s.update(tx, p.serial, func(r record) record { r.leased = now.Add(lease); return r })
		return p
	})
	if p == nil {
		return nil, err
	}
	defer p.Release(ctx)
	if q.count == 0 {
		return p.encode(), nil
	}
	if q.from >= p.chunks() || uint64(q.count) > p.chunks()-q.from {
		return nil, fmt.Errorf("%w: a request for %d chunks from %d of %d", ErrMalformed, q.count, q.from, p.chunks())
	}
	chunk := p.chunk
	if p.loan != nil {
		chunk = func(ctx context.Context, n uint64) ([]byte, error) {
			return p.loan.chunk(ctx, member, n, now.Add(readLimit))
		}
	}
	answer := make([]byte, 0, int(q.count)*p.sealedBytes(q.from))
	for n := range uint64(q.count) {
		sealed, err := chunk(ctx, q.from+n)
		if errors.Is(err, ErrDamaged) || errors.Is(err, ErrUnavailable) { // the next request asks for a manifest again
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		answer = append(answer, sealed...)
	}
	return answer, nil
}

// Ask carries a request to another member's Serve and returns the answer, which the caller then owns.
type Ask = func(ctx context.Context, request []byte) ([]byte, error)

// Fetch gets a snapshot at index least or later, and returns it once it is durable. accept may
// refuse the manifest before any data moves. After an error, a later Fetch continues with the chunks
// that are stored, from any member that has the same snapshot. Run one Fetch at a time.
func (s *Store) Fetch(ctx context.Context, least uint64, ask Ask, accept func(Manifest) error) (*Snapshot, error) {
	begun, err := stm.Query(ctx, s.Begun)
	if err != nil {
		return nil, err
	}
	return s.fetch(ctx, least, begun.ID, ask, accept)
}

// FetchNamed is Fetch for exactly one snapshot. Its name authenticates all of its data.
func (s *Store) FetchNamed(ctx context.Context, name Name, ask Ask) (*Snapshot, error) {
	return s.fetch(ctx, name.Index, name.ID, ask, func(m Manifest) error {
		if m.ID() != name.ID {
			return fmt.Errorf("%w: the member has another snapshot than %x at %d", ErrUnavailable, name.ID[:4], name.Index)
		}
		return nil
	})
}

func (s *Store) fetch(ctx context.Context, least uint64, preferred Digest, ask Ask, accept func(Manifest) error) (*Snapshot, error) {
	if err := s.Room(ctx); err != nil {
		return nil, err
	}
	start := env.Now(ctx)
	answer, err := ask(ctx, request{least: least, id: preferred}.encode())
	if err != nil {
		return nil, err
	}
	roundTrip := env.Since(ctx, start)
	if len(answer) == 0 {
		return nil, fmt.Errorf("%w: the member has none at %d or later", ErrUnavailable, least)
	}
	m, err := decodeManifest(answer)
	if err != nil {
		return nil, err
	}
	if m.Index < least {
		return nil, fmt.Errorf("%w: a snapshot at %d was offered, %d or later was requested", ErrMalformed, m.Index, least)
	}
	if err := accept(m); err != nil {
		return nil, err
	}
	a, err := s.resume(ctx, m)
	if err != nil {
		return nil, err
	}
	s.lacking = shortage{m.Size - min(a.stored*chunkBytes, m.Size), start.Add(shortageLasts)}
	if err := s.Room(ctx); err != nil {
		return a.finish(ctx, err)
	}
	return a.finish(ctx, a.download(ctx, ask, roundTrip))
}

// resume continues or begins the transfer of m, and deletes what other transfers have left.
func (s *Store) resume(ctx context.Context, m Manifest) (*appender, error) {
	id := m.ID()
	if err := s.prune(ctx, func(r record) bool { return r.state == complete || r.id == id }); err != nil {
		return nil, err
	}
	p, err := stm.Query(ctx, func(tx *stm.Tx) *Snapshot {
		return s.pin(tx, func(r record) bool { return r.state != garbage && r.id == id && r.pins == 0 && r.loan == nil })
	})
	if p != nil || err != nil {
		return &appender{Snapshot: p, batch: new(store.Batch)}, err
	}
	return s.create(ctx, record{Manifest: m, id: id, state: partial})
}

// download asks for the missing chunks, in answers whose size it adapts to the link.
func (a *appender) download(ctx context.Context, ask Ask, fastest time.Duration) error {
	for count := uint64(1); a.stored < a.chunks(); {
		count = min(count, chunksMax, a.chunks()-a.stored)
		start := env.Now(ctx)
		answer, err := ask(ctx, request{from: a.stored, count: uint8(count), id: a.id}.encode())
		if err != nil {
			return err
		}
		took := env.Since(ctx, start)
		if err := a.addAnswer(ctx, answer, count); err != nil {
			return err
		}
		fastest = min(fastest, took)
		if target := max(queueing, fastest); took-fastest < target {
			count *= 2
		} else if took-fastest > 2*target {
			count = max(count/2, 1)
		}
	}
	return nil
}

func (a *appender) addAnswer(ctx context.Context, answer []byte, count uint64) error {
	if len(answer) == 0 {
		return fmt.Errorf("%w: the member no longer has the snapshot at %d", ErrUnavailable, a.Index)
	}
	for range count {
		n := min(a.sealedBytes(a.stored), len(answer))
		if err := a.checkChunk(a.stored, answer[:n]); err != nil {
			return err
		}
		if err := a.add(ctx, answer[:n:n]); err != nil {
			return err
		}
		answer = answer[n:]
	}
	if len(answer) > 0 {
		return fmt.Errorf("%w: %d bytes follow the requested chunks", ErrMalformed, len(answer))
	}
	if a.batch.Len() == 0 {
		return nil
	}
	return a.flush(ctx)
}
