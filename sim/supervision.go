package sim

import "github.com/synodkit/synod/internal/supervise"

// visitEvery steps pass between two visits of a supervisor.
const visitEvery = 1024

// supervision ties a run to the check that has started it. Outside a check it is zero.
type supervision struct {
	supervisor supervise.Supervisor
	visits     chan struct{} // the run sends once to begin a visit, and once more to await its end
}

func newSupervision() supervision {
	s := supervise.Current()
	if s == nil {
		return supervision{}
	}
	return supervision{supervisor: s, visits: make(chan struct{})}
}

// Supervisor is for supervise.Of.
func (s *supervision) Supervisor() supervise.Supervisor { return s.supervisor }

// consult returns the error with which the supervisor ends the run at a step, counted from 1.
func (s *supervision) consult(step int) error {
	if step%visitEvery == 1 {
		s.visits <- struct{}{}
		s.visits <- struct{}{}
	}
	return s.supervisor.Stop()
}

// visit is the side of the goroutine that called Run, which has received the first signal.
func (s *supervision) visit() {
	s.supervisor.Visit()
	<-s.visits
}
