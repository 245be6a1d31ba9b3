package seam

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// Sites is implemented by the Labels of Vars, and not by those of other waits.
type Sites interface {
	EachSite(f func(id uint32, site string))
}

// WantSites makes new Vars remember their creation sites until the result is called.
func WantSites() (done func()) {
	sims.recording.Add(1)
	return func() { sims.recording.Add(-1) }
}

// SitesWanted reports whether any running simulation keeps a record.
func SitesWanted() bool { return sims.recording.Load() != 0 }

// Site returns file:line of the innermost caller outside the concurrency toolkit. On a task that
// runs only toolkit code, it returns the innermost caller outside stm and the simulator.
func Site() (site string) {
	var pcs [48]uintptr
	for _, pc := range pcs[:runtime.Callers(2, pcs[:])] {
		switch f := frameAt(pc); {
		case f.layer == program:
			return f.site
		case f.layer == toolkit && site == "":
			site = f.site
		}
	}
	return site
}

// ProgramReadsClock reports whether the current call of World.Now comes directly from code outside
// the toolkit, and not from a sleep, a timeout or a transaction.
func ProgramReadsClock() bool {
	var pcs [12]uintptr
	clock := false
	for _, pc := range pcs[:runtime.Callers(2, pcs[:])] {
		f := frameAt(pc)
		if f.layer == program {
			return clock
		}
		clock = f.clock
	}
	return false
}

type layer int

const (
	program layer = iota
	toolkit
	engine
)

type frame struct {
	site  string
	layer layer
	clock bool // a function that returns the time to its caller
}

func frameAt(pc uintptr) *frame {
	if f, ok := sims.frames.Load(pc); ok {
		return f.(*frame)
	}
	const module = "github.com/synodkit/synod/"
	at, _ := runtime.CallersFrames([]uintptr{pc}).Next()
	in := func(root string, prefixes ...string) bool {
		for _, p := range prefixes {
			if strings.HasPrefix(at.Function, root+p) {
				return true
			}
		}
		return false
	}
	f := &frame{site: fmt.Sprintf("%s:%d", path.Base(at.File), at.Line), clock: in(module, "env.Now", "env.Clock.")}
	switch {
	case strings.HasSuffix(at.File, "_test.go"):
	case in("", "runtime.", "iter.", "sync.", "slices.", "io."), in(module, "internal/seam", "sim.", "stm."):
		f.layer = engine
	case in(module, "env.", "registry.", "sync/", "stm/", "sim/sim"):
		f.layer = toolkit
	}
	sims.frames.Store(pc, f)
	return f
}
