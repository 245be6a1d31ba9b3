package tendermint

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/quinttrace"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

var quintTraces = flag.String("quint", "", "a directory with traces of quint/traces.qnt")

type (
	quintMessage struct {
		Kind              string
		Sender            rule.Peer
		Round, ValidRound Round
		Value             string
	}
	quintState struct {
		Round, LockedRound, ValidRound          Round
		Step, Decision, LockedValue, ValidValue string
	}
	quintRun  = quinttrace.Run[quintMessage, quintState]
	quintStep = quinttrace.Step[quintMessage, quintState]
)

func TestQuint(t *testing.T) {
	if *quintTraces == "" {
		t.Skip("needs traces: run bash .ci/quint")
	}
	steps, fired, err := quinttrace.Replay(os.DirFS(*quintTraces), []string{
		"16", "18", "24 unlocked", "24 locked value", "26 invalid", "26 locked", "30 unlocked", "30 locked value", "30 newer polka",
		"32 invalid", "32 locked", "35", "38", "42 only", "45", "48", "51", "51 other round", "56", "59", "63", "67", "late polka", "no proposal",
	}, replayQuint)
	t.Logf("%d steps; lines: %v", steps, fired)
	require.NoError(t, err)
}

// replayQuint runs each version of the production table, with the proposers of the trace.
func replayQuint(run quintRun) error {
	f := protocol()
	e, err := run.Epoch(f, run.Self)
	for e.Version = 0; err == nil && e.Version <= f.Traits.Version; e.Version++ {
		t := f.Table(e)
		declare := t.New
		t.New = func(s *rule.Space) *machine {
			m := declare(s)
			m.settings.leader = func(_ Height, r Round) rule.Peer { return run.Proposers[int(r)%len(run.Proposers)] }
			return m
		}
		ended := tabletest.Run(t, run.Self, func(m *tabletest.Member[*machine]) {
			v := quintValidator{Member: m, run: run}
			for i := 0; i < len(run.Steps) && err == nil; i++ {
				if err = v.step(run.Steps[i]); err != nil {
					err = run.Explain(i, err)
				}
			}
		})
		err = cmp.Or(ended, err)
	}
	return err
}

func quintValue(name string) (v Value) {
	if name != "nil" {
		copy(v[:], name)
	}
	return v
}

func quintName(v Value) string { return cmp.Or(string(bytes.TrimRight(v[:], "\x00")), "nil") }

func quintFacts(ms []quintMessage) (facts []any) {
	for _, m := range ms {
		kind := map[string]Kind{"proposal": Proposal, "prevote": Prevote, "precommit": Precommit}[m.Kind]
		s := said{quintValue(m.Value), m.ValidRound, kind == Proposal && m.Value == "invalid"}
		facts = append(facts, tabletest.Fact(poolName, m.Sender, slot{1, m.Round, kind}, s))
	}
	return facts
}

// quintValidator plays the host of one validator.
type quintValidator struct {
	*tabletest.Member[*machine]
	run      quintRun
	received []any
	outputs  quinttrace.Outputs
	decided  Value
}

func timersOf(m *machine) map[string]*rule.Timer {
	return map[string]*rule.Timer{"propose": m.timeoutPropose, "prevote": m.timeoutPrevote, "precommit": m.timeoutPrecommit}
}

func (v *quintValidator) step(s quintStep) error {
	// getValue() is immediate in the paper, so a value is always ready.
	v.Receive(rule.Host, host.Built{Height: 1, Body: chain.Hash{"ab"[v.run.Self%2]}})
	v.collect()
	switch s.Input {
	case "start":
		v.Receive(rule.Host, host.Work{View: host.View{Height: 1}})
	case "messages":
		v.received = append(v.received, quintFacts(s.Messages)...)
		v.Receive(rule.Host, quintFacts(s.Messages)...)
	case "restart":
		v.Do(func(tx *rule.Tx, _ *machine) { tx.Send(rule.Host, "sync") }) // a turn that sends nothing is not synced
		v.Restart()
		v.collect()
		v.Receive(rule.Host, append([]any{host.Applied{Restored: true}}, v.received...)...)
	default:
		v.Do(func(tx *rule.Tx, m *machine) { timersOf(m)[s.Input].Arm(tx, 0) })
	}
	v.collect()
	v.outputs.Specified = append(v.outputs.Specified, quintFacts(s.Sent)...)
	return cmp.Or(v.outputs.Difference(), v.compare(s))
}

func (v *quintValidator) collect() {
	for _, m := range v.Sent(rule.All) {
		if m.(rule.PoolFact[slot, said]).Author == v.run.Self { // the others are attached certificates
			v.outputs.Actual = append(v.outputs.Actual, m)
		}
	}
	for _, m := range v.Sent(rule.Host) {
		if d, ok := m.(host.Decide); ok {
			v.decided = Value(d.Bodies[0])
		}
	}
}

func (v *quintValidator) compare(want quintStep) (err error) {
	v.Do(func(tx *rule.Tx, m *machine) {
		locked, valid := m.locked.Get(tx), m.valid.Get(tx)
		got := quintState{m.round.Get(tx), locked.Round, valid.Round, m.step.Get(tx).String(), quintName(v.decided), quintName(locked.Value), quintName(valid.Value)}
		for name, timer := range timersOf(m) {
			if armed := timer.Armed(tx); want.Input != "start" && armed != slices.Contains(want.Timeouts, name) {
				err = fmt.Errorf("its %s timer is armed: %v; want only %q", name, armed, want.Timeouts)
			}
		}
		if got != want.After {
			err = fmt.Errorf("its state is %+v, want %+v", got, want.After)
		}
	})
	return err
}
