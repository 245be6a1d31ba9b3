package trial

import (
	"context"
	"slices"
	"strings"
)

// failure is a run that has failed, with its history.
type failure struct {
	plan    Plan
	result  Result
	history string
}

func (s Subject) record(p Plan) failure {
	var history strings.Builder
	r := s.Try(p, &history)
	return failure{p, r, history.String()}
}

// shrink leaves out halves, quarters and at last single events for as long as the same oracle
// objects. It makes at most runs further runs.
func (s Subject) shrink(ctx context.Context, f failure, runs int) failure {
	kind := kindOf(f.result.Err)
	for size := len(f.result.Events); size > 0; size = smaller(size) {
		for from := 0; from < len(f.result.Events); {
			if runs--; runs < 0 || ctx.Err() != nil {
				return f
			}
			p, events := f.plan, f.result.Events
			p.Events = slices.Delete(append([]int{}, events...), from, min(from+size, len(events)))
			if next := s.record(p); next.result.Err != nil && kindOf(next.result.Err) == kind {
				f = next
			} else {
				from += size
			}
		}
	}
	return f
}

// smaller halves a size, and rounds up except for 1.
func smaller(size int) int { return min((size+1)/2, size-1) }
