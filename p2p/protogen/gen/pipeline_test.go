package gen_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/protogen/gen/testdata/shapes"
	"github.com/synodkit/synod/p2p/table"
)

func TestTwoPipelinesBothReceiveASharedAnswer(t *testing.T) {
	p := shapes.Shapes()
	spec := func(name string, from, to table.StateID, fresh func() table.Message) table.MessageSpec {
		return table.MessageSpec{Tag: fresh().Tag(), Name: name, From: []table.StateID{from}, To: to, New: fresh}
	}
	p.States = []table.State{*p.State("Open"), *p.State("Greeting"), *p.State("Open"), *p.State("Choice"), *p.State("Final")}
	p.States[2].Name = "Later"
	p.Messages = []table.MessageSpec{
		spec("Hello", "Open", "Greeting", table.New[shapes.Hello]),
		spec("Ask", "Later", "Choice", table.New[shapes.Ask]),
		spec("Yes", "Greeting", "Open", table.New[shapes.Yes]),
		spec("Yes", "Choice", "Later", table.New[shapes.Yes]),
		spec("No", "Choice", "Later", table.New[shapes.No]),
		spec("Bow", "Open", "Later", table.New[shapes.Bow]),
		spec("Quit", "Later", "Final", table.New[shapes.Quit]),
	}
	p.Messages[0].Pipeline.High = 2
	p.Messages[1].Pipeline.High = 2
	files, err := gen.Files(p, shapesConfig)
	require.NoError(t, err)
	for _, state := range []string{"InitiatorOpenPipeline", "InitiatorLaterPipeline"} {
		_, rest, found := strings.Cut(string(files[0].Data), "func (s "+state+") Recv(")
		require.True(t, found, state)
		recv, _, _ := strings.Cut(rest, "\n}\n")
		require.Contains(t, recv, "*Yes", state)
	}
}
