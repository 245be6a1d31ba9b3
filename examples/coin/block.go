package coin

import (
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
)

// BodyOverhead is what a block's body holds beside its encoded transfers, at most, in bytes.
const BodyOverhead = 38

// Body is the body of a block that holds transfers already valid in this order on s: what [Ledger.Apply] accepts in a block of that slot.
// A transfer that is not valid after all is left out. It has at most [BodyOverhead] bytes more than its transfers.
// After a read error the body is nil, and Apply on s returns that error.
func (l Ledger) Body(s State, slot chain.Slot, ts []Transfer) []byte {
	var b body
	s = l.beginBlock(s, slot)
	for _, t := range ts {
		if next, err := l.Check(s, t); err == nil {
			s, b.Transfers = next, append(b.Transfers, t)
		} else if errors.Is(err, ledger.ErrLocal) {
			return s.failBody(err)
		}
	}
	after, err := l.endBlock(s, slot)
	if err != nil {
		return s.failBody(err)
	}
	b.Root = after.Root()
	return b.bytes()
}

func (s State) failBody(err error) []byte {
	s.tree.bodyFailure.Store(&err)
	return nil
}

// BlockRoot implements ledger.Rooted: it returns the root that a block commits to.
func (l Ledger) BlockRoot(b chain.Block) (root chain.Hash, ok bool) {
	r := cbor.NewReader("body", b.Body)
	r.Array(2)
	r.Fixed(root[:])
	return root, r.Err() == nil
}

// StateRoot implements ledger.Rooted.
func (l Ledger) StateRoot(s State) chain.Hash { return s.Root() }

// Transactions are the transfers of a block as their bytes, which are parts of its body, in order. The error is a *[BodyError].
func (l Ledger) Transactions(b chain.Block) ([][]byte, error) {
	_, raw, err := l.splitBody(b.Body, nil)
	return raw, err
}

// Apply is the state after a block, or why it is not valid there, as a *[BodyError]. It looks at what is cheap first: the form, each transfer
// in its order, the root; the signatures last, together. A read error wraps ledger.ErrLocal instead.
func (l Ledger) Apply(s State, b chain.Block) (State, error) {
	if s.tree != nil && s.tree.bodyFailure.Load() != nil {
		return s, *s.tree.bodyFailure.Load()
	}
	root, ts, raw, err := l.decodeBody(b.Body)
	if err != nil {
		return s, err
	}
	after := l.beginBlock(s, b.Header.Slot())
	for i, t := range ts {
		if after, err = l.Check(after, t); errors.Is(err, ledger.ErrLocal) {
			return s, err
		} else if err != nil {
			return s, &BodyError{i, err}
		}
	}
	if after, err = l.endBlock(after, b.Header.Slot()); err != nil {
		return s, err
	}
	if got := after.Root(); got != root {
		return s, &BodyError{-1, &RootError{Want: got, Got: root}}
	}
	if i, err := l.verify(ts, raw); err != nil {
		return s, &BodyError{i, err}
	}
	return after.follow(s), nil
}
