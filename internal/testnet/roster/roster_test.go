package roster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// fakeNode answers as a node does. A nil route is not found.
type fakeNode struct {
	seats     api.Seats
	consensus *api.Consensus
	records   []string // the JSON of each record, by the number of its key
	endless   bool     // every page of records names a next one
}

func keyOf(i int) string { return fmt.Sprintf("%08x%056x", i, 0) }

func seatsOf(numbers ...int) (out []api.Validator) {
	for _, i := range numbers {
		out = append(out, api.Validator{Name: fmt.Sprint("node", i), Key: keyOf(i), Address: keyOf(i), Weight: 10})
	}
	return out
}

func seen(quorum uint64, presences ...health.Presence) *api.Consensus {
	p := health.Participation{Quorum: quorum}
	for i, presence := range presences {
		p.Validators = append(p.Validators, health.Validator{Key: keyOf(i), Weight: 10, Presence: presence})
	}
	c := &api.Consensus{Quorum: quorum, Participation: p.Validators}
	if spare, known := p.Spare(); known {
		c.SpareWeight = &spare
	}
	return c
}

func (n fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body any
	query, isQuery := strings.CutPrefix(r.URL.Path, "/query/"+recordTable)
	switch {
	case r.URL.Path == "/validators":
		body = n.seats
	case r.URL.Path == "/consensus" && n.consensus != nil:
		body = n.consensus
	case r.URL.Path == "/ledger" && n.records != nil:
		body = api.Ledger{Tables: []string{recordTable}}
	case r.URL.Path == "/ledger":
		body = api.Ledger{}
	case isQuery:
		first, _ := strconv.Atoi(strings.TrimPrefix(query, ":"))
		body = api.Value{Value: n.page(first)}
	default:
		http.NotFound(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(body)
}

func (n fakeNode) page(first int) string {
	var entries []string
	end := min(first+100, len(n.records))
	for i := first; i < end; i++ {
		entries = append(entries, fmt.Sprintf(`{"key":%q,"value":%s}`, keyOf(i), n.records[i]))
	}
	next := ""
	if end < len(n.records) || n.endless {
		next = fmt.Sprint(recordTable, ":", end)
	}
	return fmt.Sprintf(`{"entries":[%s],"next":%q}`, strings.Join(entries, ","), next)
}

func (n fakeNode) read(t *testing.T) Roster {
	server := httptest.NewServer(n)
	defer server.Close()
	c, err := api.NewClient(server.URL)
	require.NoError(t, err)
	defer c.Close()
	r, err := Read(t.Context(), c)
	require.NoError(t, err)
	return r
}

func linesOf(r Roster) (lines []string) {
	for _, v := range r.Validators {
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s %d %s", v.Name, v.State, v.Weight, v.Remark)))
	}
	return lines
}

const (
	bonded   = `{"Bonded":{"Tokens":5}}`
	emptied  = `{"Bonded":{"Tokens":0}}`
	jailed   = `{"Bonded":{"Tokens":5},"Jailed":true}`
	punished = `{"Jailed":true,"Punished":true}`

	active  = health.PresenceActive
	absent  = health.PresenceAbsent
	unknown = health.PresenceUnknown
)

func TestStates(t *testing.T) {
	r := fakeNode{
		seats:     api.Seats{Current: api.Validators{Epoch: 3, Validators: seatsOf(0, 1, 2, 3, 4, 5, 6)}, Upcoming: seatsOf(0, 1, 2, 6, 7), Former: seatsOf(8)},
		consensus: seen(47, active, absent, unknown, active, absent, active, active),
		records:   []string{bonded, bonded, bonded, jailed, punished, emptied, jailed, bonded, jailed, punished, bonded, emptied},
	}.read(t)
	require.Equal(t, []string{
		"node0 active 10",
		"node1 absent 10",
		"node2 unknown 10",
		"node3 leaving 10 jailed or retired; keep its node running",
		"node4 leaving 10 slashed; absent",
		"node5 leaving 10 not elected again; keep its node running",
		"node6 active 10 jailed or retired, but keeps its seat",
		"node7 joining 0 elected; its node must run",
		"node8 jailed 0 jailed or retired until its owner sends unjail",
		"00000009 jailed 0 slashed, and cannot return",
		"0000000a waiting 0 has stake, but is not elected",
	}, linesOf(r))
	require.Equal(t, "Validators in epoch 3: 2 active, 1 absent, 1 unknown, 3 leaving, 1 joining, 2 jailed, 1 waiting.", r.Summary)
	require.Empty(t, r.Notes)
}

func TestComingWeights(t *testing.T) {
	upcoming := seatsOf(0, 1, 3)
	upcoming[1].Weight = 12
	r := fakeNode{seats: api.Seats{Current: api.Validators{Validators: seatsOf(0, 1, 2)}, Upcoming: upcoming, UpcomingEpoch: 5}}.read(t)
	var coming []*uint64
	for _, v := range r.Validators {
		coming = append(coming, v.ComingWeight)
	}
	require.Equal(t, []*uint64{nil, new(uint64(12)), new(uint64(0)), new(uint64(10))}, coming)
	require.EqualValues(t, 5, r.ComingEpoch)
}

func TestSpareWeightAndAlarm(t *testing.T) {
	for _, c := range []struct {
		last  []health.Presence
		spare *uint64
		alarm string
	}{
		{[]health.Presence{active, active}, new(uint64(13)), "^$"},
		{[]health.Presence{active, absent}, new(uint64(3)), "next failure"},
		{[]health.Presence{active, unknown}, new(uint64(3)), "^$"},
		{[]health.Presence{absent, unknown}, nil, "^$"},
		{[]health.Presence{absent, absent}, new(uint64(0)), "lost its quorum"},
	} {
		r := fakeNode{consensus: seen(27, active, active, c.last[0], c.last[1])}.read(t)
		require.Equal(t, c.spare, r.Spare, c.last)
		require.EqualValues(t, 40, r.Voting)
		require.Regexp(t, c.alarm, r.Alarm, c.last)
	}
}

func TestPublicPortWithoutUpcomingSeats(t *testing.T) {
	n := fakeNode{seats: api.Seats{Current: api.Validators{Validators: seatsOf(0, 1)}}}
	r := n.read(t)
	require.Equal(t, []string{"node0 unknown 10", "node1 unknown 10"}, linesOf(r))
	require.Nil(t, r.Spare)
	require.Len(t, r.Notes, 1)
	require.Contains(t, r.Notes[0], "does not say who takes part")

	n.records = []string{bonded, jailed, jailed}
	require.Equal(t, []string{
		"node0 unknown 10", "node1 leaving 10 jailed or retired; keep its node running", "00000002 jailed 0 jailed or retired until its owner sends unjail",
	}, linesOf(n.read(t)))
}

func TestJailedValidatorAmongManyCandidates(t *testing.T) {
	n := fakeNode{consensus: seen(1, active)}
	for i := range 2000 {
		n.records = append(n.records, fmt.Sprintf(`{"Bonded":{"Tokens":%d}}`, i+1))
	}
	n.records = append(n.records, jailed)
	r := n.read(t)
	require.Len(t, r.Validators, 1+waitingMax)
	require.Equal(t, []string{keyOf(2000), keyOf(1999)}, []string{r.Validators[0].Key, r.Validators[1].Key})
	require.Contains(t, r.Summary, "1 jailed, 2000 waiting")
	require.Contains(t, r.Notes[0], "Only the 10 waiting")
}

func TestUnusableRecordsLeaveTheSeats(t *testing.T) {
	for note, n := range map[string]fakeNode{
		"only the first 1 records":       {records: []string{bonded}, endless: true},
		"is not that of package staking": {records: []string{`"text"`}},
	} {
		n.seats.Validators = seatsOf(0)
		n.consensus = seen(7, active)
		r := n.read(t)
		require.Equal(t, []string{"node0 active 10"}, linesOf(r))
		require.Contains(t, r.Notes[0], note)
	}
}
