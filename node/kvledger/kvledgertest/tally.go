package kvledgertest

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// tally counts what has become of each action's transactions, over all runs of a simulation.
type tally struct {
	wallet   func() spec.Wallet // called once a node has accepted the App
	describe func(raw []byte) (spec.Description, error)
	actions  []*actionCount
}

type actionCount struct {
	name            string
	sent, succeeded int
	reason          string // of the last failure
}

// countSent returns the count of a transaction's action.
func (t *tally) countSent(raw []byte) (*actionCount, error) {
	if t.describe == nil {
		w := t.wallet()
		t.describe = w.Describe
		for _, a := range w.Actions {
			t.actions = append(t.actions, &actionCount{name: a.Name})
		}
	}
	d, err := t.describe(raw)
	if err != nil {
		return nil, err
	}
	a := t.actions[slices.IndexFunc(t.actions, func(a *actionCount) bool { return a.name == d.Action })]
	a.sent++
	return a, nil
}

func (a *actionCount) countReceipt(r kvledger.Receipt) {
	if r.Failure == "" {
		a.succeeded++
		return
	}
	a.reason = r.Reason
}

func (a *actionCount) String() string {
	switch {
	case a.sent == 0:
		return a.name + ": never sent"
	case a.succeeded == 0:
		return fmt.Sprintf("%s: none of %d succeeded: %s", a.name, a.sent, cmp.Or(a.reason, "no block has taken one"))
	}
	return fmt.Sprintf("%s: %d of %d succeeded", a.name, a.succeeded, a.sent)
}

func (t *tally) report(w io.Writer) {
	for _, a := range t.actions {
		fmt.Fprintln(w, a)
	}
}

// check returns an error for an action that was sent and has never succeeded.
func (t *tally) check() error {
	for _, a := range t.actions {
		if a.sent > 0 && a.succeeded == 0 {
			return fmt.Errorf("kvledgertest: the runs show nothing about action %v", a)
		}
	}
	return nil
}
