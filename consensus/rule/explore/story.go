package explore

import (
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/rule"
)

// Story is a world in which somebody chooses the steps: for transcripts of scenarios that are known.
type Story[P any] struct{ untyped story }

type story struct {
	world rule.World[any]
	m     *rule.Machine[any]
	past  [][]string // by their words: labels change when the model grows
}

// Tell begins a story.
func Tell[P any](w rule.World[P]) *Story[P] {
	s := &Story[P]{story{world: *erased(w)}}
	s.untyped.again()
	return s
}

// again takes a machine, with more room if it was too small, to where the story is.
func (s *story) again() {
	defer s.grow(s.again)
	s.m = s.world.Machine()
	for _, words := range s.past {
		s.do(words)
	}
	s.m.Load(slices.Clone(s.m.State()))
}

func (s *story) grow(then func()) {
	if r := recover(); r != nil {
		if !s.world.Grow(r) {
			panic(r)
		}
		then()
	}
}

// Step makes the first step that can be made now and whose description begins with the first of these words and has all others. It reports
// whether there is one, and what the step violates.
func (s *Story[P]) Step(words ...string) (found bool, err error) { return s.untyped.step(words) }

func (s *story) step(words []string) (found bool, err error) {
	defer s.grow(func() {
		s.again()
		found, err = s.step(words)
	})
	if !s.do(words) {
		return false, nil
	}
	if err = s.m.Err(); err == nil {
		err = holds(&s.world, s.m)
	}
	s.past = append(s.past, slices.Clone(words))
	return true, err
}

// do makes the first step that these words describe, and reports whether there is one.
func (s *story) do(words []string) bool {
	var labels []uint32
	here := slices.Clone(s.m.State())
	s.m.Load(here)
	s.m.Successors(func(l uint32) bool { labels = append(labels, l); return true })
	for _, l := range labels {
		s.m.Load(here)
		told := s.m.Tell(l)
		if !strings.HasPrefix(told, words[0]) || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(told, w) }) {
			continue
		}
		s.m.Do(l)
		return true
	}
	s.m.Load(here)
	return false
}

// Processes are the instances now, and a Tx to read them with.
func (s *Story[P]) Processes() (*rule.Tx, []P) {
	tx, states := s.untyped.m.Processes()
	ps := make([]P, len(states))
	for i, state := range states {
		ps[i] = unbox[P](state)
	}
	return tx, ps
}
