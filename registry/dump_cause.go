package registry

import (
	"context"
	"fmt"
	"strings"
)

// causes returns the text of the scope's failures so far, preceded by the cause of a cancellation
// from outside unless that is shown already. The second result is the cause of the cancellation.
func (s *Scope) causes(shown error) (texts []string, cause error) {
	var errs []error
	s.mu.Lock()
	o := s.outcome.Load()
	if !s.ended && s.ending.Err() != nil {
		cause = context.Cause(&s.self)
		if !same(cause, shown) && !o.has(failureBehind(cause)) {
			errs = append(errs, cause)
		}
	}
	if o != nil {
		errs = append(errs, o.since(0)...)
	}
	s.mu.Unlock()
	for _, err := range errs {
		texts = append(texts, fmt.Sprint(err)) // the user's code, so outside the lock
	}
	return texts, cause
}

// writeCauses marks every line of a cause, so that none can be mistaken for a line of the tree.
func (t Tree) writeCauses(b *strings.Builder, depth int) {
	for _, cause := range t.Causes {
		mark := "cause: "
		for line := range strings.SplitSeq(strings.TrimRight(cause, "\n"), "\n") {
			fmt.Fprintf(b, "%s%s%s\n", strings.Repeat("  ", depth), mark, line)
			mark = "     | "
		}
	}
}
