package registry

// joinsSlack is how many tasks a simulated scope may start before it first looks for ended ones.
const joinsSlack = 64

// taskJoin waits for the end of one simulated task. Calling it tells the simulator that the end comes before the
// caller's next step, which an exploration of schedules must know.
type taskJoin struct {
	entry *entry // nil for a task that only joins others
	join  func()
}

// joinList holds the tasks that a simulated scope must join before it ends. The scope's mu guards it.
type joinList struct {
	tasks []taskJoin
	kept  int // the length after the last sweep
}

// takeEnded removes and returns the tasks that have ended. It sweeps only once the list has doubled, so that the cost
// per task is constant.
func (l *joinList) takeEnded() (ended []taskJoin) {
	if len(l.tasks) < 2*l.kept+joinsSlack {
		return nil
	}
	var running []taskJoin
	for _, t := range l.tasks {
		if t.entry == nil || t.entry.ended {
			ended = append(ended, t)
		} else {
			running = append(running, t)
		}
	}
	l.tasks, l.kept = running, len(running)
	return ended
}

// joinLater makes a simulated scope join the task of e before it ends. In production join is nil.
//
// A join keeps its task in memory, and a scope that serves requests may never end. So a task of its own joins the
// ended ones and takes their place in the list. If the caller joined them, its later steps would seem to depend on
// theirs, and an exploration would skip schedules.
func (s *Scope) joinLater(e *entry, join func()) {
	if join == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	list := &s.sim.joins
	if ended := list.takeEnded(); len(ended) > 0 {
		list.tasks = append(list.tasks, taskJoin{join: s.sim.world.Spawn("join ended tasks", func() { joinAll(ended) })})
	}
	list.tasks = append(list.tasks, taskJoin{e, join})
}

func joinAll(tasks []taskJoin) {
	for _, t := range tasks {
		t.join()
	}
}
