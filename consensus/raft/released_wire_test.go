package raft

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

// The expected bytes were produced by release 0b917c6. Servers of that release still send and
// expect them, so they must never be regenerated.
func TestReleasedWireFormat(t *testing.T) {
	joint := Configuration{Old: SetOf(0, 1, 2), New: SetOf(1, 2, 63)}
	entries := []Entry{{Term: 4, ID: 5, Data: []byte("set")}, {Term: 6, Config: &joint}}
	snapshot := Snapshot{Index: 2, Term: 3, Config: joint, Data: []byte("state")}
	for _, golden := range []struct {
		message any
		hex     string
	}{
		{preVote{Term: 1, Last: 2, LastTerm: 3}, "00010000000000000002000000000000000300000000000000"},
		{preVoted{Term: 1}, "010100000000000000"},
		{requestVote{Term: 1, Last: 2, LastTerm: 3, Told: true}, "0201000000000000000200000000000000030000000000000001"},
		{voted{Term: 1}, "030100000000000000"},
		{appendEntries{Term: 1, Prev: 2, PrevTerm: 3, Entries: entries, Commit: 7, Round: 8},
			"04010000000000000002000000000000000300000000000000020000000400000000000000050000000000000003000000736574000600000000000000000000000000000000000000010600000000000080070000000000000007000000000000000800000000000000"},
		{appended{Term: 1, Match: 2, Round: 3}, "05010000000000000002000000000000000300000000000000"},
		{conflict{Term: 1, Prev: 2, Last: 3, Round: 4}, "060100000000000000020000000000000003000000000000000400000000000000"},
		{installSnapshot{Term: 1, Snapshot: snapshot, Offset: 4, Done: true, Round: 5},
			"07010000000000000002000000000000000300000000000000060000000000008007000000000000000500000073746174650400000000000000010500000000000000"},
		{received{Term: 1, Index: 2, Offset: 3, Round: 4}, "080100000000000000020000000000000003000000000000000400000000000000"},
		{timeoutNow{Term: 1}, "090100000000000000"},
		{refused{Term: 1}, "0a0100000000000000"},
	} {
		encoded := Wire().Append(nil, golden.message)
		require.Equal(t, golden.hex, hex.EncodeToString(encoded), "%T", golden.message)
		decoded, err := Wire().Decode(encoded)
		require.NoError(t, err)
		require.Equal(t, golden.message, decoded)
	}
}
