package ruletest

import (
	"cmp"
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

// The timing of a conversation. Nothing is randomized.
const (
	Election  = time.Second
	Heartbeat = Election / 10
)

// Conversation describes member 0 before its start.
type Conversation[P any] struct {
	Protocol host.LogFamily[P]
	Voters   []rule.Peer
	Stored   func(*rule.Tx, P) // sets its durable state; may be nil
	Replace  []rule.Rule[P]    // injects bugs: each takes the place of the rule of its name
}

// Member is the running member. Expectations are about what it has sent since the script last acted.
type Member[P any] struct {
	*tabletest.Member[P]
	checks int
	err    error
}

// Run starts the member and plays a script.
func (c Conversation[P]) Run(script func(*Member[P])) error {
	table := c.Protocol.Table(replog.Setup{
		Voters: c.Voters, Election: Election, Heartbeat: Heartbeat, MessageBytes: 4 << 10, FlightBytes: 16 << 10, Random: func() float64 { return 0 },
	})
	m := new(Member[P])
	err := tabletest.Run(tabletest.Replace(table, c.Replace...), 0, func(running *tabletest.Member[P]) {
		m.Member = running
		if c.Stored != nil {
			m.Do(c.Stored)
		}
		m.announcePeers()
		script(m)
	})
	return cmp.Or(err, m.err)
}

func (m *Member[P]) announcePeers() {
	m.Receive(rule.Host, replog.Peers{Members: []rule.Peer{0, 1, 2, 3, 4}})
}

// Restart cuts the power, and starts the member again with a working disk.
func (m *Member[P]) Restart() {
	m.Member.Restart()
	m.announcePeers()
}

// Sent returns the messages to a member or the host, without reports of voters and progress.
func (m *Member[P]) Sent(to rule.Peer) (bodies []any) {
	for _, body := range m.Member.Sent(to) {
		switch body.(type) {
		case replog.Configured, replog.Progress:
		default:
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// Expect requires Sent to be exactly these messages.
func (m *Member[P]) Expect(to rule.Peer, want ...any) { m.Equal(describe(want), describe(m.Sent(to))) }

// ExpectState requires a value of the member's state.
func (m *Member[P]) ExpectState(get func(*rule.Tx, P) any, want any) {
	var got any
	m.Do(func(tx *rule.Tx, p P) { got = get(tx, p) })
	m.Equal(want, got)
}

// Equal requires two values to print alike.
func (m *Member[P]) Equal(want, got any) {
	m.checks++
	if m.err == nil && fmt.Sprint(want) != fmt.Sprint(got) {
		m.err = fmt.Errorf("expectation %d: got %+v, want %+v", m.checks, got, want)
	}
}

func describe(messages []any) (texts []string) {
	for _, m := range messages {
		texts = append(texts, fmt.Sprintf("%T%+v", m, m))
	}
	return texts
}

// Entries returns empty entries of these terms.
func Entries(terms ...uint64) (entries []replog.Entry) {
	for _, term := range terms {
		entries = append(entries, replog.Entry{Term: term})
	}
	return entries
}
