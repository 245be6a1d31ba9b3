package sim

import (
	"slices"

	"github.com/synodkit/synod/internal/seam"
)

// awaitedTasks has, for each resource of an exploration, the tasks that its scope waits for before
// closing it. A conflict between such a task and that closing has no other order, and would only
// double the runs.
type awaitedTasks map[uint32][]*Task

// record adds what the task of step s did to a resource to that step.
func (awaited awaitedTasks) record(s *Step, x seam.ResourceEffect) {
	closing := fold(uint64(x.ID) * pathFactor) // an id that only the closing writes
	switch x.Action {
	case seam.ResourceAwaits:
		awaited[x.ID] = append(awaited[x.ID], s.Task)
		return
	case seam.ResourceClosed:
		s.Writes = append(s.Writes, closing)
		return
	case seam.ResourceUsed:
		s.Reads = append(s.Reads, x.ID)
	case seam.ResourceReleased:
		s.Writes = append(s.Writes, x.ID)
	case seam.ResourceMoved:
		s.Writes = append(s.Writes, x.ID)
		delete(awaited, x.ID) // the new owner waits for none of them
	}
	if !slices.Contains(awaited[x.ID], s.Task) {
		s.Reads = append(s.Reads, closing)
	}
}
