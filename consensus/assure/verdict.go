package assure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/synodkit/synod/internal/harness/verdict"
)

// printVerdict ends the output of a check with what it has covered, and one line for its result.
func printVerdict(ctx context.Context, w io.Writer, r *verdict.Record, err error) {
	fmt.Fprintln(w)
	for extent, checks := range r {
		if len(checks) > 0 {
			fmt.Fprintf(w, "%v:\n  %s\n", verdict.Extent(extent), strings.Join(checks, "\n  "))
		}
	}
	var counts []string
	for extent, checks := range r {
		if e := verdict.Extent(extent); len(checks) > 0 || e <= verdict.CutOff {
			counts = append(counts, fmt.Sprintf("%s %d", strings.ToLower(e.String()), len(checks)))
		}
	}
	switch covered := strings.Join(counts, ", "); {
	case ctx.Err() != nil && errors.Is(err, ctx.Err()):
		fmt.Fprintf(w, "INCOMPLETE: stopped before the end (%v); %s\n", context.Cause(ctx), covered)
	case err != nil:
		fmt.Fprintf(w, "FAIL: stopped at the first finding; %s\n", covered)
	case len(r[verdict.CutOff])+len(r[verdict.Expected])+len(r[verdict.Skipped]) > 0:
		fmt.Fprintf(w, "INCOMPLETE: no new finding; %s\n", covered)
	default:
		fmt.Fprintf(w, "PASS: no finding within these bounds; %s\n", covered)
	}
}
