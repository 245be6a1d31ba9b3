package session

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestTable(t *testing.T) {
	sessions := NewTable(0, 0, nil)
	apply := func(id int, sequence, since uint64) Verdict {
		b := Batch{Session: chain.Hash{byte(id), byte(id >> 8), byte(id >> 16)}, Sequence: sequence, Since: since, Commands: [][]byte{nil}}
		raw, _ := sessions.Apply(b, func(uint64, []byte) ([]byte, error) { return nil, nil })
		o, _ := DecodeOutcome(raw)
		return o.Verdict
	}
	for id := range SessionsMax {
		apply(id, 1, 0)
	}
	require.Equal(t, []Verdict{Applied, Applied, Superseded}, []Verdict{apply(0, 1, 0), apply(0, 2, 0), apply(0, 1, 0)})
	require.EqualValues(t, SessionsMax+1, sessions.Clock)

	records := sessions.Records()
	slices.Reverse(records)
	sessions = NewTable(sessions.Clock, sessions.Evicted, records)
	apply(SessionsMax, 1, 0) // evicts session 1, which was used at 2
	require.Equal(t, []Verdict{Expired, Applied}, []Verdict{apply(1, 1, 1), apply(0, 2, 0)})
	require.EqualValues(t, SessionsMax+2, sessions.Clock)
	require.Equal(t, Applied, apply(1, 2, 2))
	require.Equal(t, SessionsMax, len(sessions.Records()))
}

// The table is rebuilt from its reported changes before each batch, as after a restart.
func TestLargeResultsAreDroppedAndTheirSessionsStay(t *testing.T) {
	clock, stored, zeros := uint64(0), map[chain.Hash]*Record{}, make([]byte, 4<<20-32)
	apply := func(id byte, resultBytes ...int) (got []int) {
		sessions, next := NewTable(clock, 0, slices.Collect(maps.Values(stored))), 0
		sessions.Changed = func(id chain.Hash, r *Record) {
			require.NotNil(t, r, "session %d is evicted", id[0])
			stored[id] = r
		}
		raw, err := sessions.Apply(Batch{Session: chain.Hash{id}, Keyed: true, Commands: make([][]byte, len(resultBytes))},
			func(uint64, []byte) ([]byte, error) { next++; return zeros[:resultBytes[next-1]], nil })
		require.NoError(t, err)
		clock = sessions.Clock
		for _, r := range sessions.Records() {
			require.Same(t, stored[r.Session], r)
		}
		o, _ := DecodeOutcome(raw)
		for _, result := range o.Results {
			got = append(got, len(result))
		}
		return got
	}
	apply(0, 500)
	require.Equal(t, []int{1, len(zeros)}, apply(1, 1, len(zeros), 1), "the third command is not applied")
	for id := range byte(8) {
		apply(2+id, len(zeros))
	}
	before := clock
	require.Equal(t, [][]int{{500}, {0, 0}, {len(zeros)}}, [][]int{apply(0, 1), apply(1, 1, 1, 1), apply(2, 1)})
	require.Equal(t, before, clock, "nothing runs again")
}

func TestMalformedBatchesAndRecordsAreRefused(t *testing.T) {
	decode := func(raw []byte) error {
		_, err := DecodeBatch(raw)
		return err
	}
	one := [][]byte{{1}}
	valid := Batch{Commands: one}.Encode()
	require.NoError(t, decode(valid))
	require.ErrorContains(t, decode(append([]byte{0}, valid[1:]...)), "version 0")
	require.ErrorContains(t, decode(Batch{}.Encode()), "with 0 commands")
	half := make([]byte, BatchBytesMax/2)
	require.ErrorContains(t, decode(Batch{Commands: [][]byte{half, half}}.Encode()), "with 2 commands in")
	require.ErrorContains(t, decode(Batch{Commands: one, Admitted: true, Retention: Retention{For: 1}}.Encode()), "without a key")

	_, err := DecodeRecord(append(new(Record).Encode(), 0))
	require.ErrorContains(t, err, "the end of the retention is 0")
}
