package nodecore

import (
	"errors"

	"github.com/synodkit/synod/chain/ledger"
)

// withoutHalt turns ledger.ErrHalt into a refusal like any other. Package bftchain has always left a transaction
// with that error out of a derived block, so a node that halted instead could not replay its chain.
func withoutHalt(err error) error {
	if errors.Is(err, ledger.ErrHalt) {
		return refusal{err}
	}
	return err
}

// refusal has the text of its cause, and matches all that the cause matches but ledger.ErrHalt.
type refusal struct{ cause error }

func (r refusal) Error() string        { return r.cause.Error() }
func (r refusal) Is(target error) bool { return target != ledger.ErrHalt && errors.Is(r.cause, target) }
func (r refusal) As(target any) bool   { return errors.As(r.cause, target) }
