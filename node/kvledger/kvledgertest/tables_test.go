package kvledgertest_test

import (
	"errors"
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
)

// successor returns a project in which version 1 is frozen with one table, and a version 2 with another.
func successor(t *testing.T, rules uint32, before, after kvledger.Queryable) (module, kvledger.App[add]) {
	m := newModule(t)
	m.write("ledger/v2/chain.go", "package ledger")
	v1 := firstVersion(0)
	v1.Rules = rules
	v1.Tables = []kvledger.Queryable{totals, before}
	require.Empty(t, m.freeze("v1", v1))
	v2 := v1.Next()
	v2.Tables[1] = after
	return m, v2
}

func records[V any]() kvledger.Queryable { return kvledger.Table[string, V]("records") }

type (
	record struct {
		Amount uint32
		Owner  string
	}
	note struct {
		Memo string `cbor:",omitempty"`
	}
	remark struct {
		Text string `cbor:",omitempty"`
	}
	tree[Leaf any] struct {
		Leaf        Leaf
		Left, Right *tree[Leaf]
		More        []tree[Leaf]
	}
	// digit has a codec that panics on a made-up value.
	digit uint8

	// These add methods to a table, as an application may.
	embedding    struct{ kvledger.Table[string, record] }
	embeddingAny struct{ kvledger.Queryable }
)

func (d digit) MarshalBinary() ([]byte, error) { return []byte{"0123456789"[d]}, nil }

func (d *digit) UnmarshalBinary(raw []byte) error {
	if raw[0] < '0' || raw[0] > '9' {
		return errors.New("no digit")
	}
	*d = digit(raw[0] - '0')
	return nil
}

func leaveEntries(*kvledger.Context) error { return nil }

func TestFreezeRefusesAForgottenMigration(t *testing.T) {
	type (
		withDigit[V any] struct {
			Kind digit
			Rest V
		}
		longer struct {
			record
			Memo string
		}
		deadline struct {
			Until time.Time `cbor:",omitzero"`
		}
	)
	const missing, unreadable = `table "records" of App.Previous is missing`, `table "records" cannot read an entry`
	for name, c := range map[string]struct {
		before, after kvledger.Queryable
		cause         string
	}{
		"renamed table":          {records[record](), kvledger.Table[string, record]("entries"), missing},
		"dropped embedded table": {&embedding{"records"}, totals, missing},
		"new field":              {records[record](), records[longer](), unreadable},
		"in an embedded table":   {embedding{"records"}, embeddingAny{records[longer]()}, unreadable},
		"renamed optional field": {records[map[string][]*[1]note](), records[map[string][]*[1]remark](), unreadable},
		"in an embedded struct":  {records[struct{ note }](), records[struct{ remark }](), unreadable},
		"in a recursive type":    {records[tree[note]](), records[tree[remark]](), unreadable},
		"beside an own codec":    {records[withDigit[note]](), records[withDigit[remark]](), unreadable},
		"dropped optional time":  {records[deadline](), records[struct{}](), unreadable},
		"no longer a pointer":    {records[struct{ N *int64 }](), records[struct{ N int64 }](), unreadable},
		"narrower integer":       {records[int64](), records[int32](), unreadable},
		"narrower big integer":   {records[big.Int](), records[uint64](), unreadable},
		"narrower key":           {kvledger.Table[uint64, bool]("records"), kvledger.Table[uint32, bool]("records"), unreadable},
		"panic of a decoder":     {records[[]byte](), records[digit](), "panicked"},
	} {
		t.Run(name, func(t *testing.T) {
			m, v2 := successor(t, 1, c.before, c.after)
			failure := m.freeze("v2", v2)
			require.Contains(t, failure, c.cause)
			require.Contains(t, failure, "a named function that does nothing")
			if c.cause != missing { // any entry would halt the upgrade, whether or not it matters
				require.NotContains(t, failure, "if no entry matters")
				require.Contains(t, failure, "convert or delete its entries")
			}
			require.NoFileExists(t, "../v2.sum")

			excused := v2
			excused.Migrate = leaveEntries
			require.Empty(t, m.freeze("v2", excused))
			require.Empty(t, m.check("v2", v2), "a version that is frozen may run already")
			require.Empty(t, m.freeze("v2", v2))
		})
	}
}

func TestFreezeTakesChangesThatNeedNoMigration(t *testing.T) {
	type (
		reordered struct {
			Owner  string
			Amount uint64
		}
		extended struct {
			record
			note
		}
		tagged struct {
			Amount uint32
			Holder string `cbor:"Owner"`
		}
		varied struct {
			At    time.Time
			Sum   *big.Int
			Kind  digit
			Tree  tree[record]
			Ratio float64
		}
	)
	for name, c := range map[string][2]kvledger.Queryable{
		"wider and reordered": {records[record](), records[reordered]()},
		"optional field":      {records[record](), records[extended]()},
		"renamed with a tag":  {records[record](), records[tagged]()},
		"wider key":           {kvledger.Table[uint32, bool]("records"), kvledger.Table[uint64, bool]("records")},
		"embedded table":      {records[record](), embedding{"records"}},
		"new table":           {totals, records[record]()},
		"no change":           {records[varied](), records[varied]()},
	} {
		t.Run(name, func(t *testing.T) {
			m, v2 := successor(t, 1, c[0], c[1])
			require.Empty(t, m.freeze("v2", v2))
			require.FileExists(t, "../v2.sum")
		})
	}
}

func TestFreezeUnderRules0ChecksOnlyListedTables(t *testing.T) {
	m, v2 := successor(t, 0, records[record](), records[note]())
	require.Contains(t, m.freeze("v2", v2), "cannot read an entry")
	v2.Tables = nil
	require.Empty(t, m.freeze("v2", v2))
}
