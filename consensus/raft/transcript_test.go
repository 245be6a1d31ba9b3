package raft

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// A story is told step by step over the table that production runs, in the worlds that are explored. A step is a line: who does it, and words of
// what it is. "without RULE/CONJUNCT" tells it for a table with a planted mistake.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		var s *explore.Story[*server]
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "world" {
				s = explore.Tell(storyWorld(t, d))
				return show(s)
			}
			var out strings.Builder
			for line := range strings.Lines(d.Input) {
				line = strings.TrimSpace(line)
				if ok, err := s.Step(strings.Fields(line)...); !ok {
					fmt.Fprintf(&out, "%s: cannot be\n", line)
				} else if err != nil {
					fmt.Fprintf(&out, "%s: %v\n", line, err)
				}
			}
			return out.String() + show(s)
		})
	})
}

func storyWorld(t *testing.T, d *datadriven.TestData) rule.World[*server] {
	b := Bounds{Servers: 3, Terms: 9, Entries: 9}
	for _, a := range d.CmdArgs {
		number := func() int {
			n, err := strconv.Atoi(a.Vals[0])
			require.NoError(t, err)
			return n
		}
		switch a.Key {
		case "logs":
			b.Begin = a.Vals
			b.Servers = len(a.Vals)
		case "phases":
			b.Phases = strings.ReplaceAll(strings.Join(a.Vals, ","), "_", " ")
		case "members":
			b.Members = Servers(number())
		case "change":
			b.Change = Servers(number())
		}
	}
	w := newWorld(b)
	for _, a := range d.CmdArgs {
		if a.Key == "plant" {
			plant(&w, a.Vals[0])
		}
	}
	return w
}

// plant puts a mistake into the table.
func plant(w *rule.World[*server], what string) {
	for i, r := range w.Table.Rules {
		switch {
		case what == "counting" && r.Name() == "§3.6.2 commit": // whatever its term
			w.Table.Rules[i] = rule.Upon(r.Name(), func(tx *rule.Tx, s *server) bool {
				return tx.Given("leads", s.is(tx, leader)) && tx.Given("stored by most", s.stored(tx) > s.commitIndex.Get(tx))
			}, func(tx *rule.Tx, s *server) { s.commitIndex.Set(tx, s.stored(tx)) })
		case what == "hasty" && r.Name() == "§6.4 answer reads": // without asking whether it still leads
			w.Table.Rules[i] = promises(rule.Upon(r.Name(), func(tx *rule.Tx, s *server) bool { return tx.Given("asked", len(s.reads.Get(tx)) > 0) },
				func(tx *rule.Tx, s *server) { s.reads.Set(tx, nil) }))
		}
	}
}

// show is the servers, a line each.
func show(s *explore.Story[*server]) string {
	var out strings.Builder
	tx, ss := s.Processes()
	for _, s := range ss {
		fmt.Fprintf(&out, "p%d %s of term %d, log", s.self, s.role.Get(tx), s.currentTerm.Get(tx))
		for _, e := range s.log.From(tx, s.log.Base(tx)+1, 99) {
			if fmt.Fprintf(&out, " %d", e.Term); e.Config != nil {
				fmt.Fprintf(&out, "%v", e.Config.New)
				if e.Config.Old != 0 {
					fmt.Fprintf(&out, "&%v", e.Config.Old)
				}
			}
		}
		fmt.Fprintf(&out, ", committed %d\n", s.commitIndex.Get(tx))
	}
	return out.String()
}
