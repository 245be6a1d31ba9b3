package p2ptest

import (
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
)

func samplesByTag() map[byte]table.Message {
	samples := countingSamples()
	return map[byte]table.Message{0: samples[0], 1: samples[1], 2: samples[2]}
}

// resting is counting with requests sent ahead. The initiator may rest, and its sample fills a frame.
func resting() *table.Protocol {
	p := Unruled(counting())
	p.Values = nil
	p.Messages[0].Pipeline = table.Marks{High: 2}
	p.States[0].Timeout, p.States[0].BytesMax = table.Forever, 3
	return p
}

// tally counts the kinds of attack in a state by the violation that they must cause.
func tally(p *table.Protocol, victim table.Agency, state int) map[string]int {
	counts, seen := map[string]int{}, map[string]bool{}
	for _, a := range Attacks(p, victim, &p.States[state], samplesByTag()) {
		if !seen[a.Name] {
			seen[a.Name] = true
			counts[a.Want.String()]++
		}
	}
	return counts
}

func TestAttacksCoverEveryWayToBreakAState(t *testing.T) {
	require.Equal(t, map[string]int{"oversize": 3, "wrong tag": 1, "truncated": 3, "garbage": 6, "timeout": 5}, tally(counting(), table.Initiator, 1))
	require.Equal(t, map[string]int{"oversize": 5, "wrong tag": 1, "truncated": 3, "garbage": 5}, tally(resting(), table.Responder, 0))
	require.Equal(t, map[string]int{"out of agency": 4}, tally(counting(), table.Responder, 1))
	require.Equal(t, map[string]int{"out of agency": 2}, tally(resting(), table.Responder, 1), "a request may come ahead")
	require.Equal(t, map[string]int{"out of agency": 1}, tally(counting(), table.Responder, 2))

	p := counting()
	var sent [][]byte
	for _, a := range Attacks(p, table.Responder, &p.States[0], samplesByTag()) {
		sent = append(sent, a.Bytes)
	}
	for _, edge := range [][]byte{{0, 0, 0, 17}, {255, 255, 255, 255}, {0, 0, 0, 16, 1}, {0, 0, 0, 16, 255}} {
		require.Contains(t, sent, edge)
	}
}

func TestHostileSuiteAcceptsASampleThatFillsItsFrame(t *testing.T) {
	HostileSuite(t, resting(), countingSamples()...)
}

func TestPathKeepsToTheTableAndItsRules(t *testing.T) {
	p, samples := counting(), samplesByTag()
	way, ok := path(p, &p.States[0], table.Initiator, samples)
	require.True(t, ok)
	require.Equal(t, []*table.MessageSpec{&p.Messages[0], &p.Messages[1]}, way, "it ends with a message of the attacker's")
	samples[0] = &askFor{N: 6}
	_, ok = path(p, &p.States[1], table.Initiator, samples)
	require.False(t, ok)
	require.Empty(t, ruleAttacks(p, table.Initiator, &p.States[1], way[:1], samples))
}

// busyDuel is an attack on an initiator that waits for its second answer.
func busyDuel(a Attack) duel {
	p := counting()
	way := []*table.MessageSpec{&p.Messages[0], &p.Messages[1], &p.Messages[0]}
	return duel{p: p, role: table.Initiator, samples: samplesByTag(), way: way, attack: a}
}

func TestDuelJudgesWhatTheVictimNotices(t *testing.T) {
	silence := Attack{"says nothing", "Busy", nil, Rest, p2p.Timeout}
	judge := func(d duel) error { return sim.Run(1, d.run).Err }
	require.NoError(t, judge(busyDuel(silence)))
	require.ErrorContains(t, judge(busyDuel(Attack{"", "Busy", FrameOf(&gave{}), Rest, p2p.Garbage})), "no violation")
	require.ErrorContains(t, judge(busyDuel(Attack{"", "Busy", Frame(9), Rest, p2p.Garbage})), "another violation")

	// The victim is in Busy, but the judge expects another state or limit.
	for want, spoil := range map[string]func(expected *table.State){
		"another violation":         func(s *table.State) { s.Name = "Other" },
		"a limit of 1h0m0s was not": func(s *table.State) { s.Timeout = time.Hour },
		"a limit of 1s was noticed": func(s *table.State) { s.Timeout, s.Spread = time.Second, 0 },
	} {
		d := busyDuel(silence)
		expected := d.p.States[1]
		spoil(&expected)
		d.p.Messages[1].New = func() table.Message { // by now the session has copied the states
			d.p.States[1] = expected
			return new(gave)
		}
		d.attack.State = expected.Name
		require.ErrorContains(t, judge(d), want)
	}
}

func TestCostsHaveARowForEachKindOfAttack(t *testing.T) {
	spent := costs{}
	spent.add(busyDuel(Attack{"bad tag: 9", "Busy", Frame(9), Rest, p2p.WrongTag}))
	spent.add(busyDuel(Attack{"bad tag: 8", "Busy", Frame(8), Rest, p2p.WrongTag}))
	spent.add(busyDuel(Attack{"leaves", "Busy", []byte{0}, Leave, p2p.Truncated}))
	require.Positive(t, spent["leaves"].victim.allocs)

	dear := spent["leaves"]
	dear.victim.time = time.Hour
	spent["leaves"] = dear
	rows := strings.Split(strings.TrimSpace(spent.String()), "\n")
	require.Len(t, rows, 3)
	answer := len(FrameOf(samplesByTag()[1]))
	require.Regexp(t, fmt.Sprintf(`^ *%d B .* 1 +leaves: truncated`, answer+1), rows[1])
	require.Regexp(t, fmt.Sprintf(`^ *%d B .* 2 +bad tag: wrong tag`, answer+5), rows[2])
}

func TestTapePlaysItsBytesAndThenSilenceOrItsEnd(t *testing.T) {
	for leaves, want := range map[bool]error{true: nil, false: os.ErrDeadlineExceeded} {
		played, err := io.ReadAll(io.LimitReader(iotest.OneByteReader(&tape{left: []byte("ab"), leaves: leaves}), 3))
		require.Equal(t, "ab", string(played))
		require.Equal(t, want, err)
	}
}

func TestMeterKeepsTheLargestBufferAndCountsTheBytes(t *testing.T) {
	m := &meter{Stream: &tape{left: []byte("abc")}}
	for _, size := range []int{1, 9, 2} {
		_, _ = m.Read(make([]byte, size))
	}
	require.Equal(t, []int{9, 3}, []int{m.asked, m.got})
}

func TestSpoilChangesNumbersAndListsToTheirEdges(t *testing.T) {
	changes := func(sample any) (all []any) {
		for change := range 4 {
			v := reflect.New(reflect.TypeOf(sample)).Elem()
			v.Set(reflect.ValueOf(sample))
			if spoil(v, change) {
				all = append(all, v.Interface())
			}
		}
		return all
	}
	require.Equal(t, "[0 6 4 65535]", fmt.Sprint(changes(uint16(5))))
	require.Equal(t, "[0 6 4 127]", fmt.Sprint(changes(int8(5))))
	require.Equal(t, "[[] [7 8 0] [7]]", fmt.Sprint(changes([]int{7, 8})[:3]))
	require.Empty(t, changes("text"))
}

func TestRuleAttackHasNoOtherFault(t *testing.T) {
	p := counting()
	spec, m := &p.Messages[1], &gave{Items: []uint8{1}}
	for bytesMax, want := range map[int]bool{4: true, 3: false} {
		_, ok := sound(spec, m, &table.State{BytesMax: bytesMax})
		require.Equal(t, want, ok)
	}
	_, ok := sound(&p.Messages[0], m, &p.States[1])
	require.False(t, ok, "the decoder refuses it")
}
