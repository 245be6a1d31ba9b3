package txsubmission

import "time"

// adaptiveWindow is the number of IDs that a client lets its peer have outstanding. It starts at windowMin
// and grows only by accepted transactions, so a peer that never was of use never gets a larger one.
type adaptiveWindow struct {
	credit   int // beyond windowMin, in units of 1/knownPerAccepted
	previous int // credit after the last reply

	fastest [2]time.Duration // replies of this period and of the one before
	rotate  time.Time        // when this period ends
}

const (
	// windowMin is the window with which a session starts.
	windowMin = 64
	// knownPerAccepted is how many IDs of known transactions cancel the growth by an accepted one. In a
	// dense network most announcements are redundant, and large windows would fill the links with them.
	knownPerAccepted = 4
	// queueingMax is how much longer than the fastest reply another may take. Beyond that, transactions
	// would delay the votes and blocks on the same link.
	queueingMax = 50 * time.Millisecond
	// fastestPeriod lets a session forget its fastest reply, since routes change.
	fastestPeriod = time.Minute
)

func (w *adaptiveWindow) size() int { return windowMin + w.credit/knownPerAccepted }

func (w *adaptiveWindow) accepted() { w.add(knownPerAccepted) }

func (w *adaptiveWindow) refused() { w.add(-knownPerAccepted) }

func (w *adaptiveWindow) known(ids int) { w.add(-ids) }

func (w *adaptiveWindow) add(credit int) {
	w.credit = min(max(w.credit+credit, 0), (WindowMax-windowMin)*knownPerAccepted)
}

// replied ends a request, after its transactions are counted. A slow reply earns nothing, and halves
// the credit.
func (w *adaptiveWindow) replied(sent, arrived time.Time) {
	took := arrived.Sub(sent)
	switch {
	case w.rotate.IsZero():
		w.fastest, w.rotate = [2]time.Duration{took, took}, arrived.Add(fastestPeriod)
	case arrived.After(w.rotate):
		w.fastest, w.rotate = [2]time.Duration{took, w.fastest[0]}, arrived.Add(fastestPeriod)
	default:
		w.fastest[0] = min(w.fastest[0], took)
	}
	if took > min(w.fastest[0], w.fastest[1])+queueingMax {
		w.credit = min(w.credit, w.previous) / 2
	}
	w.previous = w.credit
}
