package display

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"github.com/synodkit/synod/env"
)

const (
	quietTime   = 2 * time.Second // work that ends within it shows no progress
	redrawPause = 250 * time.Millisecond

	eraseLine = "\r\x1b[K"
)

// Progress shows on one line of a terminal what a command is doing, once that has taken two seconds.
// Its zero value is ready, and its methods may be called concurrently.
type Progress struct {
	done atomic.Int64 // bytes of the step

	mu    sync.Mutex
	out   *os.File
	began time.Time // the first step
	step  string    // empty between steps
	total int64
	drawn bool
	stop  func() // cancels the next drawing; nil if there is none
}

// Step begins a step of a total number of bytes, which is 0 if it is unknown. It has no effect unless
// w is a terminal that gets the form for people.
func (p *Progress) Step(ctx context.Context, w io.Writer, step string, total int64) {
	if !IsTerminal(w) || !ForPeople(w) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.out, p.step, p.total = w.(*os.File), step, total
	p.done.Store(0)
	if p.began.IsZero() {
		p.began = env.Now(ctx)
	}
	if p.stop == nil {
		p.schedule(env.WithoutCancel(ctx))
	}
}

// Add counts bytes of the step as done.
func (p *Progress) Add(bytes int) { p.done.Add(int64(bytes)) }

// Write counts the bytes that it is given, for io.TeeReader and io.MultiWriter.
func (p *Progress) Write(b []byte) (int, error) {
	p.Add(len(b))
	return len(b), nil
}

// Print writes whole lines without mixing them with the progress.
func (p *Progress) Print(w io.Writer, lines string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	fmt.Fprint(w, lines)
}

// End erases the line. Nothing is drawn until the next step.
func (p *Progress) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	p.step = ""
	if p.stop != nil {
		p.stop()
		p.stop = nil
	}
}

func (p *Progress) erase() {
	if p.drawn {
		fmt.Fprint(p.out, eraseLine)
		p.drawn = false
	}
}

// schedule replaces the next drawing. The caller holds the lock.
func (p *Progress) schedule(ctx context.Context) {
	if p.stop != nil {
		p.stop()
	}
	timer, cancel := env.WithTimeout(ctx, redrawPause)
	stop := env.AfterFunc(timer, func() { p.draw(ctx) })
	p.stop = func() {
		stop()
		cancel()
	}
}

func (p *Progress) draw(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.step == "" { // End has overtaken the timer
		return
	}
	p.schedule(ctx)
	elapsed := env.Since(ctx, p.began)
	if elapsed < quietTime {
		return
	}
	state := elapsed.Truncate(time.Second).String()
	switch done := p.done.Load(); {
	case p.total > 0:
		state = fmt.Sprintf("%d%% of %s, %s", min(100, done*100/p.total), Bytes(p.total), state)
	case done > 0:
		state = Bytes(done) + ", " + state
	}
	// A line that the terminal wraps could not be erased.
	columns := Columns
	if own, _, err := term.GetSize(int(p.out.Fd())); err == nil && own > 0 {
		columns = min(columns, own-1)
	}
	line := Shorten(p.step, columns-len(": ")-len(state)) + ": " + state
	fmt.Fprint(p.out, eraseLine+line[:fit(line, columns)])
	p.drawn = true
}
