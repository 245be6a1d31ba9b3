package table_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/table"
)

// ahead is Quiz with questions sent before the first is answered.
func ahead() *table.Protocol {
	p := Quiz()
	p.Messages[0].Pipeline = table.Marks{Low: 2, High: 4}
	return p
}

func TestPipeline(t *testing.T) {
	p := ahead()
	require.NoError(t, p.Validate())
	require.Equal(t, []table.StateID{"Busy"}, p.Answering(&p.Messages[0]))
	require.Equal(t, "Ask", p.Ahead("Busy").Name)
	require.Nil(t, p.Ahead("Idle"))
	p.Messages[0].Pipeline = table.Marks{High: 1}
	require.NoError(t, p.Validate())
	require.NotNil(t, p.Ahead("Busy"), "the low mark may be 0")
}

// What may be sent ahead is answered by the other side alone, back to where it was sent from, and by nothing that both sides would count differently.
func TestBrokenPipelines(t *testing.T) {
	for want, spoil := range map[string]func(p *table.Protocol){
		"marks 4 and 4": func(p *table.Protocol) { p.Messages[0].Pipeline.Low = 4 },
		"marks -1 and":  func(p *table.Protocol) { p.Messages[0].Pipeline.Low = -1 },
		"and 5000, of":  func(p *table.Protocol) { p.Messages[0].Pipeline.High = 5000 },
		`its answers lead to "Done", where agency is with nobody`: func(p *table.Protocol) {
			p.Messages[2].From = []table.StateID{"Idle", "Busy"}
		},
		`its answers lead to "Turn", where agency is with initiator`: func(p *table.Protocol) {
			p.States = append(p.States, table.State{Name: "Turn", Agency: table.Initiator, BytesMax: 9, Timeout: 1})
			p.Messages[1].To = "Turn"
			p.Messages[2].From = []table.StateID{"Turn", "Idle"}
		},
		"pipelined, and has no answer": func(p *table.Protocol) {
			p.Messages[2].Pipeline, p.Messages[2].To = table.Marks{High: 1}, "Idle"
			p.Messages[0].Pipeline = table.Marks{}
			p.Messages[1].To = "Done"
		},
		"pipelined from 2 states": func(p *table.Protocol) {
			p.States = append(p.States, table.State{Name: "Open", Agency: table.Initiator, BytesMax: 9, Timeout: 1})
			p.Initial, p.Messages[0].From = "Open", []table.StateID{"Open", "Idle"}
		},
		"Other is pipelined from \"Idle\" too": func(p *table.Protocol) {
			other := p.Messages[0]
			other.Tag, other.Name, other.New = 7, "Other", func() table.Message { return new(big) }
			p.Messages = append(p.Messages, other)
		},
		`Answer has the rule "N is at most open, which loses it"`: func(p *table.Protocol) {
			n := func(table.Message) uint64 { return 1 }
			p.Values = []table.Value{{Name: "open", Max: 9}}
			p.Messages[0].Rules = []table.Rule{{Op: table.Add, Field: "N", Of: n, Value: "open"}}
			p.Messages[1].Rules = []table.Rule{{Op: table.Take, Field: "N", Of: n, Value: "open"}}
		},
	} {
		p := ahead()
		spoil(p)
		err := p.Validate()
		require.ErrorContains(t, err, "table: broken protocol", want)
		require.ErrorContains(t, err, want)
	}
}
