package rule

import "unsafe"

// phases is a set of the states that a timer has in a model.
type phases uint8

const (
	unarmed phases = 1 << iota
	running
	expired
)

// timerModel is a Timer in a state vector.
type timerModel struct {
	phase    *phases // in the vector; nil under World.UntrackedTimers
	possible phases  // given the answers of this step
	step     uint64
	arming   uint64  // counts the calls of Arm in any state
	duration float64 // of the last Arm in any state: it only biases walks
}

func (t *Timer) inVector(vec *vector) {
	t.model = &timerModel{}
	if !vec.untracked {
		var p unsafe.Pointer
		p, t.off = vec.place(1, 1)
		t.size, t.model.phase = 1, (*phases)(p)
		*t.model.phase = unarmed
	}
}

func (t *Timer) setPhase(p phases) {
	t.model.possible, t.model.step = p, t.sp.vec.now.step
	if t.model.phase != nil {
		*t.model.phase = p
	}
}

// possible returns the phases that the timer may be in.
func (t *Timer) possible() phases {
	switch m := t.model; {
	case m.step == t.sp.vec.now.step:
		return m.possible
	case m.phase == nil:
		return unarmed | running | expired
	case *m.phase == running:
		return running | expired
	}
	return *t.model.phase
}

// in reports whether the timer is in one of the asked phases, and chooses if that is still open.
func (t *Timer) in(tx *Tx, asked phases) bool {
	if !tx.acting {
		return t.observed(tx, asked)
	}
	vec, possible := t.sp.vec, t.possible()
	if possible&asked == 0 || possible&^asked == 0 {
		return possible&asked != 0
	}
	p := 0.5
	if vec.now.steered != nil {
		p = 0
	} else if tx.resting {
		p = vec.now.expiry
		if t.model.duration > vec.now.horizon {
			p *= rareWeight
		}
	}
	yes := vec.now.flip(asked != expired || !tx.resting, p)
	if !vec.now.records() {
		return yes
	}
	if !yes {
		asked = ^asked
	}
	t.model.possible, t.model.step = possible&asked, vec.now.step
	if t.model.possible == expired && t.model.phase != nil {
		if vec.trial != nil {
			vec.trial.expired = append(vec.trial.expired, t)
		} else {
			*t.model.phase = expired
		}
	}
	return yes
}

// observed answers an invariant, a contract or a move. These cannot choose, so a model in which one
// of them asks about a running timer needs expiry as a step of its own.
func (t *Timer) observed(tx *Tx, asked phases) bool {
	at := t.model.phase
	if at == nil {
		return true
	}
	if tx.before != nil {
		at = (*phases)(unsafe.Add(tx.before, t.off))
	}
	if asked == expired && *at == running {
		t.sp.vec.expiryObserved = true
	}
	return *at&asked != 0
}

func (t *Timer) is(p phases) bool {
	return t.model != nil && t.model.phase != nil && *t.model.phase == p
}

func (t *Timer) show() string {
	switch {
	case t.is(running):
		return "running"
	case t.is(expired):
		return "expired"
	}
	return ""
}
