package jolteon

import (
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
	quintBlock   []uint64 // ten times the round plus the payload, for each block of a chain
	quintMessage struct {
		Kind        string
		Sender      rule.Peer
		Round, High uint64
		Block       quintBlock
	}
	quintState struct {
		RCur, RTimeout    uint64
		QCHigh, Committed quintBlock
	}
	quintRun  = quinttrace.Run[quintMessage, quintState]
	quintStep = quinttrace.Step[quintMessage, quintState]
)

func TestQuint(t *testing.T) {
	if *quintTraces == "" {
		t.Skip("needs traces: run bash .ci/quint")
	}
	steps, fired, err := quinttrace.Replay(os.DirFS(*quintTraces), []string{
		"Propose", "Vote by QC", "Vote by TC", "Lock", "Commit", "Advance by QC", "Advance by TC", "Timeout", "Join", "Order vote", "Commit by order votes",
	}, func(run quintRun) error {
		if run.Orders {
			return replayQuint(run, OrderVotes)
		}
		return cmp.Or(replayQuint(run, BroadcastVotes), replayQuint(run, LeaderVotes))
	})
	t.Logf("%d steps; rules: %v", steps, fired)
	require.NoError(t, err)
}

// replayQuint runs each version of the production table, with the leader of the trace.
func replayQuint(run quintRun, v Variant) error {
	p := newProtocol(v, always(run.Leader))
	f := p.family()
	e, err := run.Epoch(f, run.Self)
	for e.Version = 0; err == nil && e.Version <= f.Traits.Version; e.Version++ {
		ended := tabletest.Run(f.Table(e), run.Self, func(m *tabletest.Member[*state]) {
			r := quintReplica{Member: m, run: run, election: p.electionOf(e)}
			for i := 0; i < len(run.Steps) && err == nil; i++ {
				if err = r.step(run.Steps[i]); err != nil {
					err = run.Explain(i, fmt.Errorf("in version %d of %v, %w", e.Version, v, err))
				}
			}
		})
		err = cmp.Or(ended, err)
	}
	return err
}

// quintReplica plays the host of one replica.
type quintReplica struct {
	*tabletest.Member[*state]
	run      quintRun
	election *election
	received []any
	outputs  quinttrace.Outputs
	decided  []host.Decide
}

func (r *quintReplica) header(b quintBlock) block {
	e := r.election.epoch
	header := genesis(e)
	for _, n := range b {
		header = r.election.child(header, n/10, chain.Hash{byte(n)}, e.Version > 0)
	}
	return header
}

func (r *quintReplica) facts(ms []quintMessage) (facts []any) {
	for _, m := range ms {
		if m.Kind == "timeout" {
			facts = append(facts, tabletest.Fact(m.Kind, m.Sender, m.Round, m.High))
		} else {
			facts = append(facts, tabletest.Fact(m.Kind, m.Sender, m.Round, r.header(m.Block)))
		}
	}
	return facts
}

func (r *quintReplica) step(s quintStep) error {
	switch s.Input {
	case "messages":
		r.received = append(r.received, r.facts(s.Messages)...)
		r.give(r.facts(s.Messages)...)
	case "timer":
		r.Wait(0) // forgets what has been collected
		r.Do(func(tx *rule.Tx, s *state) {
			if s.timer.Armed(tx) {
				s.timer.Arm(tx, 0)
			}
		})
		r.give(r.collect()...)
	default:
		r.Do(func(tx *rule.Tx, _ *state) { tx.Send(rule.Host, "sync") }) // a turn that sends nothing is not synced
		r.Restart()
		r.collect()
		var restored []any
		if n := len(r.decided); n > 0 {
			restored = append(restored, host.Learned{Decide: r.decided[n-1]})
		}
		r.give(append(restored, host.Applied{Height: uint64(len(r.decided)), Restored: true})...)
		r.give(r.received...)
	}
	r.outputs.Specified = append(r.outputs.Specified, r.facts(s.Sent)...)
	err := r.compare(s.After)
	return cmp.Or(r.outputs.Difference(), err)
}

// give hands messages to the rules, and answers their requests until there are none.
func (r *quintReplica) give(messages ...any) {
	for ; len(messages) > 0; messages = r.collect() {
		r.Receive(rule.Host, messages...)
	}
}

// collect records what the rules have sent, and returns the answers of the host.
func (r *quintReplica) collect() (answers []any) {
	for _, m := range slices.Concat(r.Sent(rule.All), r.Sent(r.run.Leader), r.Sent(rule.Host)) {
		switch m := m.(type) {
		case rule.PoolFact[uint64, block]:
			if m.Author == r.run.Self { // the others are attached certificates
				r.outputs.Actual = append(r.outputs.Actual, m)
			}
		case rule.PoolFact[uint64, uint64]:
			r.outputs.Actual = append(r.outputs.Actual, m)
		case host.Entered:
			if m.Idle {
				answers = append(answers, host.Work{View: m.View})
			}
		case host.Build:
			answers = append(answers, host.Built{Token: m.Token, Height: m.Height, Body: chain.Hash{byte(10 * m.Token)}})
		case host.Validate:
			answers = append(answers, host.Validated{Token: m.Token, Body: m.Body, Valid: m.Body[0]%10 != 9})
		case host.Decide:
			r.decided = append(r.decided, m)
		}
	}
	return answers
}

func (r *quintReplica) compare(want quintState) (err error) {
	r.Do(func(tx *rule.Tx, s *state) {
		if s.variant == LeaderVotes && r.run.Leader == r.run.Self { // it keeps its votes to itself
			for _, round := range s.votes.Slots(tx) {
				if b, voted := s.votes.Own(tx, round); voted {
					r.outputs.Actual = append(r.outputs.Actual, tabletest.Fact("vote", r.run.Self, round, b))
				}
			}
		}
		if round, timedOut, high := s.round.Get(tx), s.timedOut.Get(tx), s.high.Get(tx); round != want.RCur || timedOut != want.RTimeout || high != r.header(want.QCHigh) {
			err = fmt.Errorf("it is in round %d, has timed out in %d and has the QC of %v; want %+v", round, timedOut, high, want)
		}
	})
	var decided quintBlock
	for _, d := range r.decided {
		decided = append(decided, uint64(d.Bodies[0][0]))
	}
	if !slices.Equal(decided, want.Committed) {
		return fmt.Errorf("it has committed %v, want %v", decided, want.Committed)
	}
	return err
}
