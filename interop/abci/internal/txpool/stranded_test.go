package txpool

import (
	"crypto/sha256"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnUnexplainedOmissionIsReported(t *testing.T) {
	entry := func(sequence uint64, raw string) Entry {
		return Entry{Sequence: sequence, Raw: []byte(raw), hash: sha256.Sum256([]byte(raw))}
	}
	pay, other := entry(1, "pay"), entry(2, "other")
	for name, test := range map[string]struct {
		first, later string  // what the application proposes
		pool         []Entry // after the first proposal
		heightStep   int64
		warnings     int
	}{
		"stranded":                    {"pay", "oracle", []Entry{pay, other}, 1, 1},
		"never proposed":              {"oracle", "oracle", []Entry{pay, other}, 1, 0},
		"proposed again":              {"pay", "pay", []Entry{pay, other}, 1, 0},
		"outbid":                      {"pay", "other", []Entry{pay, other}, 1, 0},
		"later rounds of one height":  {"pay", "oracle", []Entry{pay, other}, 0, 0},
		"decided":                     {"pay", "oracle", []Entry{other}, 1, 0},
		"decided and submitted again": {"pay", "oracle", []Entry{entry(3, "pay")}, 1, 0},
	} {
		var s Stranded
		require.NoError(t, s.NoteProposal(1, []Entry{pay, other}, [][]byte{[]byte(test.first)}))
		warnings := 0
		for i := range int64(3 * strandedAfter) {
			if s.NoteProposal(1+(i+1)*test.heightStep, test.pool, [][]byte{[]byte(test.later)}) != nil {
				warnings++
			}
		}
		require.Equal(t, test.warnings, warnings, name)
		require.NoError(t, s.NoteProposal(100, nil, nil))
		require.Empty(t, s.idle, "it remembers only what the pool holds")
	}
}
