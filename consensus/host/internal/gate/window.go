package gate

// Window knows which positions are past, current and early.
type Window struct {
	epoch, applied uint64
	rounds         uint64 // admitted beyond the current one
	floors         []View // by pool
	epochRound     uint64 // the current round of views without a height
	heightRound    uint64 // the same for the current height
	clocked        bool
	catchingUp     bool // see TooFarAboveFloor
	moved          bool // since the last TakeMoved
}

// Applied returns the last applied height.
func (w *Window) Applied() uint64 { return w.applied }

// Round returns the highest round that a correct member has reached at the current height.
func (w *Window) Round() uint64 { return w.heightRound }

func (w *Window) round(v View) *uint64 {
	if v.Height == 0 {
		return &w.epochRound
	}
	return &w.heightRound
}

// Reach moves the window up to a view.
func (w *Window) Reach(v View) {
	if round := w.round(v); v.Round > *round {
		*round, w.moved = v.Round, true
	}
}

// Reconsider makes the next TakeMoved true.
func (w *Window) Reconsider() { w.moved = true }

// TakeMoved reports whether early facts may have become due since the last call.
func (w *Window) TakeMoved() (moved bool) {
	moved, w.moved = w.moved, false
	return moved
}

// past reports whether a view's height is applied, or the view is below its pool's floor.
func (w *Window) past(v poolView) bool {
	return (v.Height != 0 && v.Height <= w.applied) || v.Compare(w.floors[v.pool]) < 0
}

// Outdated reports whether the rules have no more use for a fact.
func (w *Window) Outdated(f *Fact) bool {
	if f.View.Height == 0 && f.Epoch != w.epoch {
		return f.Epoch < w.epoch
	}
	return w.past(poolView{f.Pool, f.View})
}

// Ahead reports whether a position is in a later height or epoch, whose members are not known yet.
func (w *Window) Ahead(at Position) bool {
	return at.Height > w.applied+1 || (at.Height == 0 && at.Epoch > w.epoch)
}

// Beyond reports whether a view is too many rounds ahead.
func (w *Window) Beyond(v View) bool {
	round := *w.round(v)
	return v.Round > round && v.Round-round > w.rounds
}

// Due reports whether input that was early can be judged now.
func (w *Window) Due(at Position) bool {
	over := at.Epoch != w.epoch || (at.Height != 0 && at.Height <= w.applied)
	return !w.Ahead(at) && (over || !w.Beyond(at.View))
}

// Facts without a height are admitted by round, and stay until the rules raise their pool's floor,
// which takes a decision. A replica that applies more slowly than the others decide, or catches up
// on a long chain, would collect the facts and bodies of every new round. It therefore admits a
// limited number of rounds above the floor, and gets the rest as decisions from its peers.
//
// The limit holds only while decisions are being applied. Rounds may also pass without any decision,
// and then the replica has to follow them however far. Slots pass by the clock, so they have no limit.

// laggingRoundsMax is that limit, in addition to the window.
const laggingRoundsMax = 64

// TooFarAboveFloor reports whether a fact has to wait until the replica has caught up.
func (w *Window) TooFarAboveFloor(f *Fact) bool {
	floor := w.floors[f.Pool].Round
	return w.catchingUp && f.View.Height == 0 && f.View.Round > floor && f.View.Round-floor > laggingRoundsMax+w.rounds
}

// CatchingUp reports whether the limit of TooFarAboveFloor holds.
func (w *Window) CatchingUp() bool { return w.catchingUp }

// SetCatchingUp says whether decisions are being applied.
func (w *Window) SetCatchingUp(on bool) {
	if on != w.catchingUp && !w.clocked {
		w.catchingUp, w.moved = on, w.moved || !on
	}
}
