package host

import (
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// pacer knows where the rules are, and sends them Work, Tick and Overdue. Each idle report gets at most
// one Work, and Overdue is sent only on a change.
type pacer struct {
	config  *Config
	rules   *rulesQueue
	clocked bool // the rules take Tick
	alone   bool // this member is a quorum by itself

	entered Entered
	idle    bool // the rules wait for Work
	mark    markState
	overdue bool // what the rules were last told
	emptyAt time.Time
	tickAt  time.Time
}

func newPacer(c *Config, e Epoch, clocked bool, rules *rulesQueue) *pacer {
	alone := e.Voting() && e.Members.At(int(e.Self)).Weight >= e.thresholds.Quorum
	return &pacer{config: c, rules: rules, clocked: clocked, alone: alone, tickAt: c.Slots.Start}
}

// enter takes a report of the rules, and returns the previous one.
func (p *pacer) enter(e Entered, now time.Time) (was Entered) {
	was = p.entered
	p.entered = e
	p.idle = e.Idle
	p.emptyAt = now.Add(p.config.Empty)
	// See outputMark. Rules with heights wait for Applied, so they cannot run ahead.
	mayOutrunDisk := p.alone && e.Height == 0 && p.config.Work != nil
	if e.Idle && p.mark == markUnsent && mayOutrunDisk {
		p.mark = markAwaited
		p.rules.post(outputMark{})
	}
	return was
}

// applied ends the idleness of a height that has been decided.
func (p *pacer) applied() { p.idle = p.idle && p.entered.Height == 0 }

// workDue reports whether the idle rules are to get Work now.
func (p *pacer) workDue(tx *stm.Tx) bool {
	if !p.idle || p.mark == markAwaited {
		return false
	}
	c := p.config
	// With a negative Config.Empty, no empty body is ever due.
	return c.Work == nil || c.Work(tx) || (c.Empty > 0 && env.Reached(tx, p.emptyAt))
}

func (p *pacer) sendWork() {
	p.idle, p.mark = false, markUnsent
	p.rules.post(Work{p.entered.View})
}

// tickDue also returns the corrected time.
func (p *pacer) tickDue(tx *stm.Tx) (now time.Time, due bool) {
	offset, trusted := time.Duration(0), p.clocked
	if p.clocked && p.config.Clock != nil {
		offset, trusted = p.config.Clock(tx)
	}
	if !trusted || !env.Reached(tx, p.tickAt.Add(-offset)) {
		return now, false
	}
	return env.Time(tx).Add(offset), true
}

// sendTick returns the current slot.
func (p *pacer) sendTick(now time.Time) uint64 {
	s := p.config.Slots
	age := max(now.Sub(s.Start), 0)
	slot := age / s.Length
	p.tickAt = s.Start.Add(slot * s.Length).Add(s.Length)
	p.rules.post(Tick{Slot: uint64(slot), Elapsed: age % s.Length, Length: s.Length})
	return uint64(slot)
}

func (p *pacer) setOverdue(overdue bool) {
	if p.overdue != overdue {
		p.overdue = overdue
		p.rules.post(Overdue{overdue})
	}
}

// Rules report a new round at once, but a decision only when it is on the disk. A member that is a
// quorum by itself waits for nobody else. It would go through dozens of rounds during one write,
// for work that is already decided. So after each Work, its host looks for more only when it has
// received all that the rules had said at their next idle report.

// outputMark is sent to the rules, and comes back behind all that they said before.
type outputMark struct{}

// markState follows the one mark between two Works. If every idle report sent a mark, rounds that
// are shorter than a write would hold Work back for ever.
type markState uint8

const (
	markUnsent markState = iota
	markAwaited
	markReturned
)

// ruleReturnMark is added to every table that a host runs.
func ruleReturnMark() rule.Rule[any] {
	return rule.On("host: return a mark",
		func(*rule.Tx, any, outputMark) bool { return true },
		func(tx *rule.Tx, _ any, m outputMark) { tx.Send(rule.Host, m) })
}

func (p *pacer) takeMark() { p.mark = markReturned }
