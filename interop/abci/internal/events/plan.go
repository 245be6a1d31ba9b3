package events

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/libs/pubsub/query/syntax"
	"github.com/cometbft/cometbft/types"
)

const heightMax = math.MaxInt64 - 1

// Search is a query prepared for an index. As in CometBFT's index, conditions on one type of event
// must hold within a single event. Conditions on different types are independent.
type Search struct {
	Query
	First, Last int64 // the range of heights, which the caller may narrow

	terms   []term                 // every match has all of these
	byType  map[string][]condition // by the type of event
	inexact bool                   // whether an item can have all terms and still not match
}

// NewSearch parses a query for transactions or blocks.
func NewSearch(k Kind, text string) (Search, error) {
	q, err := Parse(text)
	if err != nil {
		return Search{}, err
	}
	s := Search{Query: q, First: 1, Last: heightMax, byType: map[string][]condition{}}
	for _, c := range q.conditions {
		switch {
		case c.Tag == string(k)+".height":
			if err := s.narrow(c); err != nil {
				return s, err
			}
		case k == Txs && c.Tag == types.TxHashKey:
			if c.Op != syntax.TEq && c.Op != syntax.TExists {
				return s, fmt.Errorf("condition is %v, want tx.hash='HASH'", c)
			}
		default:
			t, eventType := k.term(c.Tag), c.Tag[:max(strings.LastIndex(c.Tag, "."), 0)]
			if c.comparesText() {
				t = k.term(c.Tag, c.Arg.Value())
			}
			s.terms, s.byType[eventType] = append(s.terms, t), append(s.byType[eventType], c)
			s.inexact = s.inexact || len(s.byType[eventType]) > 1 || !c.comparesText() && c.Op != syntax.TExists
		}
	}
	if len(s.terms) == 0 {
		s.terms = []term{k.term()}
	}
	return s, nil
}

// comparesText reports whether a search looks for one spelling. CometBFT does that for numbers too.
func (c condition) comparesText() bool {
	return c.Op == syntax.TEq && (c.Arg.Type == syntax.TString || c.Arg.Type == syntax.TNumber)
}

// narrow applies a condition on the height, whose number may be huge or a fraction.
func (s *Search) narrow(c condition) error {
	if c.Op == syntax.TExists {
		return nil
	}
	number := c.Arg.Number()
	if number == nil || number.Sign() < 0 || c.Op == syntax.TContains {
		return fmt.Errorf("condition is %v, want a comparison with a number", c)
	}
	floor, accuracy := number.Int64()
	floor = min(floor, heightMax)
	ceiling := floor
	if accuracy != big.Exact {
		ceiling++
	}
	switch c.Op {
	case syntax.TGt:
		s.First = max(s.First, floor+1)
	case syntax.TGeq:
		s.First = max(s.First, ceiling)
	case syntax.TLt:
		s.Last = min(s.Last, ceiling-1)
	case syntax.TLeq:
		s.Last = min(s.Last, floor)
	default:
		s.First, s.Last = max(s.First, ceiling), min(s.Last, floor)
	}
	return nil
}

// Accepts reports whether an item satisfies all conditions but those on tx.hash.
func (s Search) Accepts(height int64, events []pb.Event) bool {
	for _, conditions := range s.byType {
		if !slices.ContainsFunc(events, func(e pb.Event) bool {
			return !slices.ContainsFunc(conditions, func(c condition) bool { return !c.holdsIn(e) })
		}) {
			return false
		}
	}
	return s.First <= height && height <= s.Last
}

func (c condition) holdsIn(e pb.Event) bool {
	for tag, value := range indexed(e) {
		if tag == c.Tag && (!c.comparesText() || value == c.Arg.Value()) && c.accepts(value) {
			return true
		}
	}
	return false
}
