package recordingtest

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testport"
)

const notesFile = "notes.json"

// Source says where a release's data comes from. The zero Source runs the release live.
type Source struct {
	From   string // the directory of the recordings to open
	Record string // the directory to which missing recordings are added

	mu   sync.Mutex
	held []func() // see keepingPorts
}

// Flags returns the Source that the flags -from and -record describe.
func Flags(set *flag.FlagSet) *Source {
	s := new(Source)
	set.StringVar(&s.From, "from", "", "open the recordings in this directory instead of running the release")
	set.StringVar(&s.Record, "record", "", "only add the missing recordings to this directory")
	return s
}

// Live reports whether the programs of both trees take part.
func (s *Source) Live() bool { return s.From == "" && s.Record == "" }

// Site is a temporary directory and the first of some reserved ports.
type Site struct {
	Dir  string
	Port int
}

type notes[T any] struct {
	Port     int
	Expected T
}

// Written returns a site as write has left it, and the result of write, which must survive JSON.
// write must stop its processes. With Source.Record, Written saves both and ends the test.
func Written[T any](t *testing.T, s *Source, ports int, write func(Site) T) (Site, T) {
	t.Helper()
	site := Site{Dir: t.TempDir()}
	if s.From != "" {
		Copy(t, filepath.Join(s.From, t.Name()), site.Dir)
		raw, err := os.ReadFile(filepath.Join(site.Dir, notesFile))
		require.NoError(t, err)
		var n notes[T]
		require.NoError(t, json.Unmarshal(raw, &n))
		site.Port = n.Port
		reclaim(t, site.Port, ports)
		return site, n.Expected
	}
	if s.Record != "" {
		s.record(t, site, ports, func(site Site) any { return write(site) })
		t.Skip("recorded")
	}
	site.Port = testport.Reserve(t, ports)
	return site, write(site)
}

func (s *Source) record(t *testing.T, site Site, ports int, write func(Site) any) {
	target := filepath.Join(s.Record, t.Name())
	if _, err := os.Stat(target); err == nil {
		return
	}
	if ports > 0 { // even a reservation of none keeps a listener
		site.Port = testport.Reserve(keepingPorts{t, s}, ports)
	}
	raw, err := json.MarshalIndent(notes[any]{site.Port, write(site)}, "", "\t")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(site.Dir, notesFile), raw, 0o600))
	Copy(t, site.Dir, target)
}

// Copy copies the content of a directory. Unlike os.CopyFS, it keeps key files private.
func Copy(t *testing.T, from, to string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(to, 0o700))
	out, err := exec.CommandContext(t.Context(), "cp", "-Rp", from+"/.", to).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
