package explore

import (
	"context"
	"errors"
	"io"

	"github.com/synodkit/synod/consensus/rule"
)

// ErrNotAssured says that a check did not come out as it must.
var ErrNotAssured = errors.New("explore: not assured")

// Assurance is all that is to be shown of a table.
type Assurance[P any] struct {
	Name      string
	Worlds    []Named[P] // in which each deletion of a conjunct must show, small ones first
	Forgotten []Named[P] // in which a crash forgets what is to be durable: each must fail

	// Listed gives the reasons for gaps that would otherwise fail: for a conjunct whose deletion breaks
	// no promise, under RULE/CONJUNCT; for a rule that never fires, under its name; for crashes
	// that never lose unsynced state although rules use Tx.Early, under "Unsynced"; and for a shared
	// view that is only sampled while no model has separate views, under "SeparateViews".
	Listed map[string]string

	Unmutated []Named[P] // searched once: too large to search again for each conjunct
	Deep      []Named[P] // walked; a conjunct that Worlds do not kill is judged again in these
	Steps     int        // of the walks in each Deep model, and again for each mutant; default 100,000
	Seed      uint64     // of the walks

	// DeepSteps, where it is positive, replaces Steps for the Deep model of that name.
	DeepSteps map[string]int

	// Strict also requires that every model reaches its own goal, and that each durable cell is
	// needed: a model with crashes must fail when they forget it, or Listed must have "forget CELL".
	Strict bool

	// SkipListed does not delete the conjuncts that Listed has a reason for. Their mutants survive
	// every model, so they take most of the time.
	SkipListed bool

	// Seeds is the number of seeds, from Seed on, with which each Deep model is walked; default 1.
	// Mutants are judged with the first.
	Seeds int
}

// Named is a world and what is in it.
type Named[P any] struct {
	Name  string
	World rule.World[P]
}

// Run prints what is known to w. With drop, the name of a rule and of one of its conjuncts joined by a slash, it deletes that conjunct and
// returns an error that names it and the violation, unless the deletion changes nothing. Every error unwraps to ErrNotAssured, or
// is that of ctx.
//
// Without drop, Run also fails if models have a Goal and none reaches it, or if a rule fires in no
// model. It prints each result when it is known, and a progress line after five seconds without one.
func (a Assurance[P]) Run(ctx context.Context, w io.Writer, drop string) error {
	return start(ctx, a.erased(), w).run(drop)
}

func (u *audit) run(drop string) error {
	if drop != "" {
		return u.drop(drop)
	}
	return u.all()
}

// Forget looks at the worlds in which a crash forgets too much.
func (a Assurance[P]) Forget(ctx context.Context, w io.Writer) error {
	return start(ctx, a.erased(), w).forget()
}
