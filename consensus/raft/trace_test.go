package raft

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/follow"
)

// firstEntries are in every log at the start of the traces, committed: etcd begins with one for each member.
const firstEntries = 3

// Events as etcd's Raft logs them for its TLA+ specification. The first trace is its own, of an election and a command, written in bench by
// go test -tags with_tla -run Trace ./raft; the second is made up: a leader commits what nobody else has.
func TestTraces(t *testing.T) {
	w := newWorld(Bounds{Servers: 3, Terms: 3, Entries: 5, Begin: []string{"111", "111", "111"}})
	require.NoError(t, follow.Follow(w, etcdTrace(t, "etcd"), asEtcd, 2))
	err := follow.Follow(w, etcdTrace(t, "hasty_commit"), asEtcd, 2)
	var d *follow.Deviation
	require.ErrorAs(t, err, &d)
	require.Equal(t, 4, d.At)
	require.ErrorContains(t, err, "1 §3.6.2 commit is blocked by: a majority has more")
}

// etcdTrace is how all servers were last seen at rest, again and again: "Ready" is when etcd says what it has to say, as a turn does at its end.
func etcdTrace(t *testing.T, name string) (trace []follow.State) {
	f, err := os.Open("testdata/traces/" + name + ".ndjson")
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	events, err := follow.ReadNDJSON(f)
	require.NoError(t, err)
	last := [3]any{}
	for _, e := range events {
		if what, err := follow.At[string](e, "event", "name"); err != nil || what != "Ready" {
			require.NoError(t, err)
			continue
		}
		id, err := follow.At[string](e, "event", "nid")
		require.NoError(t, err)
		last[id[0]-'1'] = e["event"]
		if last[0] != nil && last[1] != nil && last[2] != nil {
			trace = append(trace, follow.State{"p0": last[0], "p1": last[1], "p2": last[2]})
		}
	}
	return trace
}

func asEtcd(tx *rule.Tx, ss []*server, s follow.State) error {
	for _, sv := range ss {
		vote := int64(0)
		if v := sv.votedFor.Get(tx); v != 0 {
			vote = int64(v.List()[0]) + 1
		}
		got := fmt.Sprint(sv.currentTerm.Get(tx), vote, max(sv.commitIndex.Get(tx), firstEntries), sv.log.Last(tx), " ", sv.role.Get(tx))
		want, err := etcdServer(s, sv.self.String())
		if err != nil {
			return err
		}
		if got != want {
			return fmt.Errorf("server %v has term, vote, commit, log and role %s, not %s", sv.self, got, want)
		}
	}
	return nil
}

func etcdServer(s follow.State, name string) (string, error) {
	term, err := follow.At[int64](s, name, "state", "term")
	if err != nil {
		return "", err
	}
	vote, err := follow.At[string](s, name, "state", "vote")
	if err != nil {
		return "", err
	}
	commit, err := follow.At[int64](s, name, "state", "commit")
	if err != nil {
		return "", err
	}
	last, err := follow.At[int64](s, name, "log")
	if err != nil {
		return "", err
	}
	role, err := follow.At[string](s, name, "role")
	return fmt.Sprint(term, " ", vote, " ", commit, last, " ", strings.ToLower(strings.TrimPrefix(role, "State"))), err
}
