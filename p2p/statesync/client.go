package statesync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

// How a peer can be of no use without breaking a rule.
var (
	ErrNone = errors.New("statesync: the peer has no such snapshot")
	ErrSlow = errors.New("statesync: the peer is too slow")
)

// ErrTooLarge is the cause of the violation of a peer that offers more than Config.BytesMax.
var ErrTooLarge = errors.New("the state is too large")

// Config is what Fetch needs of the node. The fields without a default are needed.
type Config struct {
	Depth    int                                               // headers to ask for, 0 to DepthMax
	BytesMax uint64                                            // of a state; default 1 GiB
	Check    func(ctx context.Context, h *chain.Header) error  // judges a header by itself
	Use      func(ctx context.Context, s chain.Snapshot) error // takes the snapshot and reads its State to the end
	Blame    func(err error) bool                              // whether an error of Use is the peer's fault; default never
}

const (
	bytesDefault = 1 << 30
	rateMin      = 256 << 10 // bytes a second
)

// transferLimit returns how long a state of that size may take.
func transferLimit(bytes uint64) time.Duration {
	return answerLimit + time.Duration(bytes/rateMin)*time.Second
}

func (c *Config) complete() error {
	if c.BytesMax == 0 {
		c.BytesMax = bytesDefault
	}
	if c.Blame == nil {
		c.Blame = func(error) bool { return false }
	}
	for _, f := range []struct {
		name string
		bad  bool
	}{{"Depth", c.Depth < 0 || c.Depth > DepthMax}, {"Check", c.Check == nil}, {"Use", c.Use == nil}} {
		if f.bad {
			return fmt.Errorf("statesync: Config.%s is missing or out of range", f.name)
		}
	}
	return nil
}

// Fetch runs the initiator's side: it gives the peer's snapshot to Config.Use, and returns nil once that has it.
func Fetch(ctx context.Context, c p2p.Conn, cfg Config) error {
	if err := cfg.complete(); err != nil {
		return err
	}
	idle, s := newInitiator(ctx, c)
	defer func() { _ = s.Close(closeLimit) }() // its error has been returned
	busy, err := idle.GetSnapshot(&MsgGetSnapshot{Depth: uint32(cfg.Depth)})
	if err != nil {
		return err
	}
	m, err := busy.Recv()
	switch m := m.(type) {
	case *initiatorBusyNoSnapshot:
		return errors.Join(ErrNone, m.Next.Done())
	case *initiatorBusySnapshot:
		f := &fetch{cfg: cfg, s: s, snap: chain.Snapshot{After: m.After}}
		return f.run(ctx, m.Next)
	}
	return err
}

// fetch is a snapshot on its way.
type fetch struct {
	cfg  Config
	s    *p2p.Session
	snap chain.Snapshot
}

func (f *fetch) run(ctx context.Context, headers initiatorHeaders) error {
	state, err := f.headers(ctx, headers)
	if err != nil {
		return err
	}
	r := &reader{s: f.s, state: state, left: f.snap.Bytes, now: env.ClockOf(ctx).Now}
	r.due = r.now().Add(transferLimit(f.snap.Bytes))
	f.snap.State = r
	err = f.cfg.Use(ctx, f.snap)
	switch {
	case r.err != nil:
		return r.err // Use's follows from it
	case err != nil && f.cfg.Blame(err):
		return f.s.Invalid(p2p.Unproven(err)) // its version may encode states differently
	case err != nil:
		return err
	}
	return r.end()
}

// headers takes them one by one; each must follow the one before and pass Check. That of the snapshot's block is the first to be checked.
func (f *fetch) headers(ctx context.Context, at initiatorHeaders) (state initiatorState, err error) {
	frag := chain.NewFragment(f.snap.After.Header.Tip())
	if err := f.cfg.Check(ctx, f.snap.After.Header); err != nil {
		return state, f.refused(ctx, err)
	}
	due := env.Now(ctx).Add(answerLimit + transferLimit(uint64(f.cfg.Depth)*chain.HeaderBytesMax))
	for {
		if env.Now(ctx).After(due) {
			return state, ErrSlow
		}
		m, err := at.Recv()
		switch m := m.(type) {
		case *initiatorHeadersState:
			f.snap.Bytes = m.Bytes
			if frag.Len() != f.cfg.Depth || m.Bytes > f.cfg.BytesMax {
				err := fmt.Errorf("statesync: %d headers of %d, a state of %d bytes, at most %d", frag.Len(), f.cfg.Depth, m.Bytes, f.cfg.BytesMax)
				if frag.Len() == f.cfg.Depth { // the peer cannot know our limit
					err = p2p.Unproven(fmt.Errorf("%w: %w", ErrTooLarge, err))
				}
				return state, f.s.Invalid(err)
			}
			return m.Next, nil
		case *initiatorHeadersHeader:
			if frag.Len() == f.cfg.Depth {
				return state, f.s.Invalid(fmt.Errorf("statesync: more than %d headers", f.cfg.Depth))
			}
			if frag, err = frag.Append(m.Header); err == nil {
				err = f.cfg.Check(ctx, m.Header)
			}
			if err != nil {
				return state, f.refused(ctx, err)
			}
			f.snap.Headers, at = append(f.snap.Headers, m.Header), m.Next
		default:
			return state, err
		}
	}
}

// refused is the error of a header that is not accepted: the peer's fault, unless ctx has ended.
func (f *fetch) refused(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return err
	}
	return f.s.Invalid(err)
}

// reader is the state as it comes.
type reader struct {
	s     *p2p.Session
	state initiatorState
	left  uint64
	part  []byte
	now   func() time.Time
	due   time.Time
	err   error
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if len(r.part) == 0 && r.err == nil {
		if r.left == 0 {
			return 0, io.EOF
		}
		r.err = r.next()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.part)
	r.part = r.part[n:]
	return n, nil
}

func (r *reader) next() error {
	if r.now().After(r.due) {
		return ErrSlow
	}
	m, err := r.state.Recv()
	switch m := m.(type) {
	case *initiatorStateEnd:
		return r.s.Invalid(fmt.Errorf("statesync: the state ends %d bytes early", r.left))
	case *initiatorStateChunk:
		if uint64(len(m.Part)) > r.left {
			return r.s.Invalid(fmt.Errorf("statesync: the state is longer than was said"))
		}
		r.part, r.left, r.state = m.Part, r.left-uint64(len(m.Part)), m.Next
	}
	return err
}

// end takes the end of a state that was read, and ends the session.
func (r *reader) end() error {
	if r.left > 0 || len(r.part) > 0 {
		return errors.New("statesync: Config.Use has not read all of the state")
	}
	m, err := r.state.Recv()
	switch m := m.(type) {
	case *initiatorStateChunk:
		return r.s.Invalid(fmt.Errorf("statesync: the state is longer than was said"))
	case *initiatorStateEnd:
		return m.Next.Done()
	}
	return err
}
