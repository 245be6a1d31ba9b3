package p2ptest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// costs is what attacks cost both sides, by their names: of several of one name the one that costs the victim most.
type costs map[string]cost

// cost is of one attack: what the attacker sends and spends on making it, and what the victim spends until it has noticed.
type cost struct {
	attack           Attack
	times, sent      int
	attacker, victim effort
}

// effort is of one run, without the network.
type effort struct {
	time          time.Duration
	allocs, bytes uint64
}

const costRuns = 20

// spend measures f, by the best of some runs.
func spend(f func()) effort {
	best := effort{time: time.Hour}
	ctx := context.Background()
	var before, after runtime.MemStats
	for range 3 {
		runtime.ReadMemStats(&before)
		start := env.Now(ctx)
		for range costRuns {
			f()
		}
		took := env.Now(ctx).Sub(start)
		runtime.ReadMemStats(&after)
		if took /= costRuns; took < best.time {
			best = effort{took, (after.Mallocs - before.Mallocs) / costRuns, (after.TotalAlloc - before.TotalAlloc) / costRuns}
		}
	}
	return best
}

// add measures the attack of a duel.
func (cs costs) add(d duel) {
	var script []byte
	say := func() {
		script = nil
		for _, m := range d.way {
			if !bySide(d.p, m, d.role) {
				script = append(script, FrameOf(d.samples[m.Tag])...)
			}
		}
		script = append(script, d.attack.Bytes...)
	}
	c := cost{attack: d.attack, times: 1, attacker: spend(say), sent: len(script)}
	c.victim = spend(func() {
		s := p2p.NewSession(context.Background(), d.p, d.role, p2p.Conn{Stream: &tape{left: script, leaves: d.attack.Then == Leave}})
		if d.approach(s) == nil {
			_ = d.turn(s, d.p.State(d.attack.State))
		}
		_ = s.Close(0)
	})
	name, _, _ := strings.Cut(d.attack.Name, ":")
	was := cs[name]
	if c.victim.time < was.victim.time {
		c, was = was, c
	}
	c.times = was.times + c.times
	cs[name] = c
}

// String is the table, the dearest attack first.
func (cs costs) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "attacker sends\tns\tallocations\tvictim spends ns\tallocations\tbytes\tattacks\t  what the peer does\t")
	names := make([]string, 0, len(cs))
	for name := range cs {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(cs[b].victim.time, cs[a].victim.time) })
	for _, name := range names {
		c := cs[name]
		fmt.Fprintf(w, "%d B\t%d\t%d\t%d\t%d\t%d\t%d\t  %s: %v\t\n", c.sent, c.attacker.time.Nanoseconds(), c.attacker.allocs,
			c.victim.time.Nanoseconds(), c.victim.allocs, c.victim.bytes, c.times, name, c.attack.Want)
	}
	_ = w.Flush()
	return b.String()
}

// tape is a stream that plays what an attacker says, and then its silence or its end.
type tape struct {
	left   []byte
	leaves bool
}

func (t *tape) Read(p []byte) (int, error) {
	n := copy(p, t.left)
	t.left = t.left[n:]
	switch {
	case n > 0:
		return n, nil
	case t.leaves:
		return 0, io.EOF
	}
	return 0, os.ErrDeadlineExceeded
}
func (*tape) Write(p []byte) (int, error)      { return len(p), nil }
func (*tape) SetReadDeadline(time.Time) error  { return nil }
func (*tape) SetWriteDeadline(time.Time) error { return nil }
func (*tape) CloseWrite() error                { return nil }
func (*tape) Reset(p2p.Code)                   {}
func (*tape) Watch()                           {}
func (*tape) Gone(*stm.Tx) error               { return nil }
