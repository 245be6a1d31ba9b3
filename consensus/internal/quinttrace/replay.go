package quinttrace

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/follow"
)

// Setup is what a trace fixes at its start. Each specification has some of the fields.
type Setup struct {
	Weights   []consensus.Weight
	Proposers []rule.Peer // by round
	Leader    rule.Peer
	Orders    bool
}

// Epoch returns the first epoch of a protocol with the weights of the trace.
func (s Setup) Epoch(p host.Protocol, self rule.Peer) (host.Epoch, error) {
	var members []consensus.Member
	for i, weight := range s.Weights {
		members = append(members, consensus.Member{ID: assure.ID(i), Weight: weight})
	}
	e, err := assure.Epoch(p, len(members), self)
	if err == nil {
		e.Members, err = consensus.NewSet(members...)
	}
	if err != nil {
		return e, err
	}
	_, traits := p.Describe()
	e.Rotation = e.Members.Rotation()
	return e.WithTraits(traits), nil
}

// Step is an input of one process, and the state in which the specification leaves it.
type Step[Message, State any] struct {
	Input    string // "start", "messages", "restart" or the name of a timer
	Messages []Message
	Timeouts []string // that can take effect afterwards
	Sent     []Message
	Fired    []string
	After    State
}

// Run is all steps of one correct process.
type Run[Message, State any] struct {
	Setup
	File  string
	Self  rule.Peer
	Steps []Step[Message, State]
}

// Explain adds to err the steps up to number last.
func (r Run[Message, State]) Explain(last int, err error) error {
	var story strings.Builder
	for _, s := range r.Steps[:last+1] {
		fmt.Fprintf(&story, "\n    %s %v fires %q", s.Input, s.Messages, s.Fired)
	}
	return fmt.Errorf("%s: %v deviates from the specification: %w\n  with %+v after%s", r.File, r.Self, err, r.Setup, &story)
}

// Replay calls replay for each run in a directory of traces, and returns how often each rule of the
// specification has fired. It fails if one of the required rules never has.
func Replay[Message, State any](dir fs.FS, required []string, replay func(Run[Message, State]) error) (steps int, fired map[string]int, err error) {
	files, err := fs.ReadDir(dir, ".")
	if err != nil {
		return 0, nil, err
	}
	fired = map[string]int{}
	for _, file := range files {
		runs, err := read[Message, State](dir, file.Name())
		if err != nil {
			return steps, fired, fmt.Errorf("%s: %w", file.Name(), err)
		}
		for _, r := range runs {
			if err := replay(r); err != nil {
				return steps, fired, err
			}
			steps += len(r.Steps)
			for _, s := range r.Steps {
				for _, name := range s.Fired {
					fired[name]++
				}
			}
		}
	}
	if missing := slices.DeleteFunc(slices.Clone(required), func(name string) bool { return fired[name] > 0 }); len(missing) > 0 {
		err = fmt.Errorf("quinttrace: in %d traces, the rules %q never fire", len(files), missing)
	}
	return steps, fired, err
}

func read[Message, State any](dir fs.FS, name string) (runs []Run[Message, State], err error) {
	raw, err := fs.ReadFile(dir, name)
	if err != nil {
		return nil, err
	}
	trace, err := follow.ReadITF(bytes.NewReader(raw))
	for i, state := range trace {
		processes, missing := follow.At[[]any](state, "processes")
		actor, unnamed := follow.At[int64](state, "last", "process")
		err = errors.Join(err, missing, unnamed)
		for id, process := range processes {
			if id == len(runs) {
				runs = append(runs, Run[Message, State]{File: name, Self: rule.Peer(id)})
				err = errors.Join(err, decode(state["setup"], &runs[id].Setup))
			}
			if i == 0 || int64(id) == actor {
				var s Step[Message, State]
				err = errors.Join(err, decode(state["last"], &s), decode(process, &s, &s.After))
				runs[id].Steps = append(runs[id].Steps, s)
			}
		}
	}
	return runs, err
}

// decode copies the fields of a Quint record to the Go fields of the same names.
func decode(record any, targets ...any) error {
	raw, err := json.Marshal(record)
	for _, target := range targets {
		err = errors.Join(err, json.Unmarshal(raw, target))
	}
	return err
}

// Outputs holds all that the specification and the rules have sent. A restart may repeat messages.
type Outputs struct{ Specified, Actual []any }

// Difference returns an error for a message that only one of the two has sent.
func (o Outputs) Difference() error {
	for _, m := range o.Actual {
		if !contains(o.Specified, m) {
			return fmt.Errorf("it must not send %+v", m)
		}
	}
	for _, m := range o.Specified {
		if !contains(o.Actual, m) {
			return fmt.Errorf("it must send %+v", m)
		}
	}
	return nil
}

func contains(ms []any, m any) bool {
	return slices.ContainsFunc(ms, func(other any) bool { return reflect.DeepEqual(m, other) })
}
