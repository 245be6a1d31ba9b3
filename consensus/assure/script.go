package assure

import (
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// script implements Script.
type script struct {
	world    rule.World[*modelMember]
	without  explore.Conjunct
	machine  *rule.Machine[*modelMember]
	readable func(string) string
	past     []func() error // made again when the model has to grow
	story    []string
}

func newScript(s host.Spec[anyState], m host.Model[anyState], without string) (untypedScript, error) {
	w, c, err := mutant(s, m, without)
	if err != nil {
		return nil, err
	}
	sc := &script{world: w, without: c, readable: newReadable()}
	return sc, sc.play(sc.violation)
}

func (s *script) members() (*rule.Tx, []untypedMember) {
	tx, ms := s.machine.Processes()
	return tx, each(ms, func(m *modelMember) untypedMember { return m })
}

func (s *script) String() string { return strings.Join(s.story, "\n") }

func (s *script) Step(prefix string, words ...string) error {
	words = slices.Clone(words)
	return s.play(func() error {
		here := slices.Clone(s.machine.State())
		var possible []string
		for _, l := range s.steps(here) {
			told := s.describe(l)
			if strings.HasPrefix(told, prefix) && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(told, w) }) {
				s.story = append(s.story, told)
				return s.violation()
			}
			possible = append(possible, told)
			s.machine.Load(here)
		}
		return fmt.Errorf("%w: %q with %q; possible are:\n    %s", ErrNoStep, prefix, words, strings.Join(slices.Compact(possible), "\n    "))
	})
}

func (s *script) Reach(goal func() bool, members ...rule.Peer) error {
	if members = slices.Clone(members); len(members) == 0 {
		members = s.world.Peers
	}
	return s.play(func() error {
		here := slices.Clone(s.machine.State())
		way, err := s.search(goal, members)
		s.machine.Load(here)
		if err != nil {
			return err
		}
		for _, l := range way {
			s.story = append(s.story, s.describe(l))
		}
		return s.violation()
	})
}

func (s *script) search(goal func() bool, members []rule.Peer) ([]uint32, error) {
	type visit struct {
		state []uint64
		way   []uint32
	}
	m, seen := s.machine, map[string]bool{}
	if goal() {
		return nil, nil
	}
	for queue := []visit{{state: slices.Clone(m.State())}}; len(queue) > 0 && len(seen) < s.world.StatesMax; queue = queue[1:] {
		for _, l := range s.steps(queue[0].state) {
			if p, ok := m.Actor(l); !ok || !slices.Contains(members, p) {
				continue
			}
			m.Load(queue[0].state)
			m.Do(l)
			next := visit{slices.Clone(m.State()), append(slices.Clip(queue[0].way), l)}
			key := unsafe.String((*byte)(unsafe.Pointer(&next.state[0])), 8*len(next.state))
			switch {
			case m.Err() == nil && (seen[key] || !s.world.Bound(m.Processes())):
			case s.broken() != nil || !m.InTurn() && goal():
				return next.way, nil
			default:
				seen[key], queue = true, append(queue, next)
			}
		}
	}
	return nil, fmt.Errorf("%w: the goal holds in none of %d states (the limit is %d) after\n%v", ErrNoStep, len(seen), s.world.StatesMax, s)
}

// steps loads a state and returns its steps.
func (s *script) steps(state []uint64) (labels []uint32) {
	s.machine.Load(state)
	s.machine.Successors(func(l uint32) bool { labels = append(labels, l); return true })
	s.machine.Load(state)
	return labels
}

// describe makes a step and returns its description.
func (s *script) describe(l uint32) string {
	told := s.machine.Tell(l)
	s.machine.Do(l)
	if len(s.machine.Then()) > 0 {
		told += ", then " + strings.Join(s.machine.Then(), ", ")
	}
	return s.readable(told)
}

func (s *script) broken() error {
	if err := s.machine.Err(); err != nil || s.machine.InTurn() {
		return err
	}
	if err := s.world.Invariant(s.machine.Processes()); err != nil || s.world.Lemmas == nil {
		return err
	}
	if err := s.world.Lemmas(s.machine.Processes()); err != nil {
		return fmt.Errorf("%w: %w", explore.ErrLemma, err)
	}
	return nil
}

func (s *script) violation() error {
	if err := s.broken(); err != nil {
		return readableError(&explore.Violation{Err: err, Story: slices.Clone(s.story), State: s.machine.Describe()})
	}
	return nil
}

// play does one instruction, after repeating the earlier ones if there is no machine.
func (s *script) play(do func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			if !s.world.Grow(r) {
				panic(r)
			}
			s.machine = nil
			err = s.play(do)
		}
	}()
	if s.machine == nil {
		s.machine, s.story = s.world.Machine(), nil
		s.machine.Drop(s.without.Rule, s.without.Name)
		s.machine.Begin()
		for _, again := range s.past {
			_ = again() // reported the first time
		}
	}
	steps := len(s.story)
	err = do()
	if len(s.story) > steps {
		s.past = append(s.past, do)
	}
	return err
}
