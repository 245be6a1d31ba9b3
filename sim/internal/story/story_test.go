package story

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/record"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// script writes a record with one step a second. Task i runs on node i, and task 3 on none.
type script struct{ record.Run }

const outside = 3

func newScript() *script {
	return &script{record.Run{Tasks: []record.Task{{Machine: "n0"}, {Machine: "n1"}, {Machine: "n2"}, {}}}}
}

func (s *script) step(task int, notes ...string) int {
	s.Steps = append(s.Steps, record.Step{At: time.Duration(len(s.Steps)+1) * time.Second, Task: task, Notes: notes})
	return len(s.Steps) - 1
}

func (s *script) send(from int, text string, to ...int) {
	sent := s.step(from)
	for _, node := range to {
		s.Messages = append(s.Messages, record.Message{From: fmt.Sprint("n", from), To: fmt.Sprint("n", node), Text: text, Sent: sent, Got: s.step(node)})
	}
}

func (s *script) restart(node string) {
	s.Faults = append(s.Faults, record.Fault{What: "down", Nodes: []string{node}, From: s.step(outside), To: s.step(outside)})
}

// workload sends messages that all differ.
func (s *script) workload(messages int) {
	for i := range messages {
		s.send(1, fmt.Sprint("Append ", 1000+len(s.Messages)+i), 2)
	}
}

func (s *script) tell(err string) string {
	text, _ := Tell(&s.Run, errors.New(err))
	return text
}

func TestStoryOfARequest(t *testing.T) {
	s := newScript()
	s.step(outside, "the clock of n1: jumps by 1s")
	s.step(0, "request 7 for n0 begins")
	s.send(0, "Prepare", 1, 2)
	s.step(1, `stores "vote" = "yes" without a sync`)
	s.send(1, "Yes", 0)
	s.send(2, "Yes", 0)
	s.Messages[3].Got = -1
	s.step(0, "request 7 returns")
	s.restart("n1")
	s.step(outside, "the campaign has failed")
	s.send(0, "Late", 1)
	require.Equal(t, `
nodes: n0, n1, n2
faults, what mentions 7 as the error does, and the last events (rN is for request N; a node's calls to itself are no messages):
  1s n1: the clock jumps by 1s
  2s n0: request 7 begins
  3s r7 n0 -> n1,n2: Prepare (read 4s, 5s)
  6s r7 n1: stores "vote" = "yes" without a sync
  7s r7 n1,n2 -> n0: Yes (read 8s, never)
  11s n0: request 7 returns
  12s n1: crashes
  13s n1: starts again`, s.tell("node 1 has lost transaction 7"))
}

func TestRoutineEventsHideNothing(t *testing.T) {
	s := newScript()
	s.step(0, "accepts B from n1", "accepts /gossip/1 from n1", "opens /gossip/1 to n1", "connects to n1", "chooses simdisk.jitter=1")
	s.send(0, "Vote", 1)
	for range 100 {
		s.send(0, "Ping", 1)
	}
	s.workload(100)
	require.Equal(t, []string{"1s n0: accepts B from n1"}, Notes(&s.Run))
	told := s.tell("stuck")
	require.Contains(t, told, "Vote")
	require.Equal(t, 1+repeatsKept, strings.Count(told, "Ping"))
	require.Equal(t, shapeMax, strings.Count(told, "Append"))
}

func TestSubjects(t *testing.T) {
	s := newScript()
	s.send(0, `Put {Key:"apple" Index:17 Term:2 Slot:5}`, 1)
	all := read(&s.Run).events
	for text, want := range map[string][]string{
		"index 17 differs in term 2": {"17"},
		"slot 5 differs at node 2":   {"5"},
		`key "apple" is lost`:        {"apple"},
		"nodes 2 and 5 differ":       {},
		"it took 5.17 seconds":       {},
	} {
		require.ElementsMatch(t, want, subjects(text, all), text)
	}
}

func TestEventsAroundAnOldCrashAreKept(t *testing.T) {
	s := newScript()
	s.send(0, "Append 1", 2)
	s.restart("n0")
	s.send(0, "Append 2", 2)
	for i := range 100 {
		s.send(0, fmt.Sprint("Append ", 100+i), 2)
	}
	require.Regexp(t, `Append 1 .*\n.*n0: crashes\n.*n0: starts again\n.*Append 2 (?s:.*)\(\d+ other events\)`, s.tell("stuck"))
}

// The operation's messages are sent by a task that it has not started.
func TestOperationIsShownWithTheMessagesOfANodesLoop(t *testing.T) {
	s := newScript()
	s.send(1, "Append 42", 2)
	s.workload(50)
	s.step(outside, "request 3 for n2 begins", "operation 9 of client 0 asks 0")
	s.send(1, "Append 77", 2)
	s.workload(10)
	s.step(outside, "operation 9 gets 42")
	s.send(1, "Late", 2)
	s.step(outside, "not linearizable: operation 9 of client 0 asks 0, and gets 42")
	told := s.tell("wrong")
	require.Regexp(t, `(?s)Append 42.*#9 client of n2: asks 0.*Append 77.*gets 42$`, told)
}

func TestStoryIsBoundedAndStaysText(t *testing.T) {
	s := newScript()
	for i := range 2000 {
		s.send(i%3, fmt.Sprint("Append ", i%5+10, " ", i), (i+1)%3)
		s.restart("n0")
	}
	s.step(0, "\x1b[2J\nreplay: x"+strings.Repeat("y", 1<<20))
	told := s.tell("index 12 differs")
	require.Less(t, strings.Count(told, "\n"), 2*(focusMax+faultsMax+besideMax))
	require.Less(t, len(told), 20_000)
	require.Contains(t, told, `\x1b[2J\nreplay: x`)
}

// The questions differ in their senders, so more of them than of the answers count as rare.
func TestQuestionIsShownWithItsAnswer(t *testing.T) {
	s := newScript()
	for number := range 2 * shapeMax {
		node := 1 + number%2
		s.step(node, fmt.Sprintf("request %d for n%d begins", number, node))
		s.send(node, "Acquire", 0)
		s.send(0, "Granted", node)
		s.step(node, fmt.Sprintf("request %d returns", number))
	}
	told := s.tell("two nodes hold the lease")
	require.Equal(t, strings.Count(told, "Acquire"), strings.Count(told, "Granted"), told)
}

func TestOnlyAnEmptyDoneIsLeftOut(t *testing.T) {
	s := newScript()
	s.send(0, "Done", 1)
	s.send(0, "Done", 2)
	s.Messages[0].Detail, s.Messages[1].Detail = "Done", "Done {Slot:7}"
	told := s.tell("stuck")
	require.Contains(t, told, "n0 -> n2: Done {Slot:7}")
	require.NotContains(t, told, "n0 -> n1")
}
