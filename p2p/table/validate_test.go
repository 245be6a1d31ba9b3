package table_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/table"
)

var errNoEmptyForm = errors.New("no empty form")

type unencodable struct{ bye }

func (*unencodable) AppendTo([]byte) ([]byte, error) { return make([]byte, 1000), errNoEmptyForm }

// tagged is a message whose type does not decide its tag.
type tagged struct {
	table.Empty
	tag byte
}

func (m *tagged) Tag() byte { return m.tag }

// chainOf puts further states in a row before the initial one.
func chainOf(p *table.Protocol, states int) {
	for len(p.States) < states {
		state, step := p.States[0], p.Messages[0]
		state.Name = table.StateID(fmt.Sprint(len(p.States)))
		step.From, step.To = []table.StateID{state.Name}, p.Initial
		p.States, p.Messages, p.Initial = append(p.States, state), append(p.Messages, step), state.Name
	}
}

func within(least, most uint64) []table.Rule {
	return []table.Rule{{Op: table.Within, Field: "N", Of: func(table.Message) uint64 { return 1 }, Min: least, Max: most}}
}

func TestValidateAcceptsEachLimitItself(t *testing.T) {
	for name, stretch := range map[string]func(*table.Protocol){
		"64 states":             func(p *table.Protocol) { chainOf(p, 64) },
		"frames":                func(p *table.Protocol) { p.States[0].BytesMax, p.States[1].BytesMax = 1, 16<<20 },
		"timeouts":              func(p *table.Protocol) { p.States[0].Timeout, p.States[1].Timeout = 1, 24*time.Hour },
		"Forever":               func(p *table.Protocol) { p.States[0].Timeout = table.Forever },
		"a spread":              func(p *table.Protocol) { p.States[0].Spread = 24*time.Hour - time.Minute },
		"marks":                 func(p *table.Protocol) { p.Messages[0].Pipeline = table.Marks{Low: 4095, High: 4096} },
		"a range of one":        func(p *table.Protocol) { p.Messages[0].Rules = within(1, 1) },
		"no empty form":         func(p *table.Protocol) { p.Messages[2].New = table.New[unencodable] },
		"a range in a pipeline": func(p *table.Protocol) { p.Messages[0].Pipeline.High, p.Messages[1].Rules = 1, within(0, 9) },
		"an answer in parts": func(p *table.Protocol) {
			p.Messages[0].Pipeline.High = 2
			p.Messages = append(p.Messages, table.MessageSpec{Tag: 7, Name: "Part", From: []table.StateID{"Busy"}, To: "Busy", New: table.New[big]})
		},
		"two pipelines": func(p *table.Protocol) {
			p.Messages[0].Pipeline.High = 2
			ask, answer, next := p.Messages[0], p.Messages[1], p.Messages[2]
			ask.From, ask.To = []table.StateID{"First"}, "Asked"
			answer.From, answer.To = []table.StateID{"Asked"}, "First"
			next.From, next.To = ask.From, "Idle"
			p.Messages = append(p.Messages, ask, answer, next)
			p.States = append(p.States, p.States[:2]...)
			p.Initial, p.States[3].Name, p.States[4].Name = "First", "First", "Asked"
		},
	} {
		p := Quiz()
		stretch(p)
		require.NoError(t, p.Validate(), name)
	}
}

func TestValidateNamesASingleFaultOnOneLine(t *testing.T) {
	set := table.Rule{Op: table.Set, Field: "N", Of: within(0, 0)[0].Of, Value: "v"}
	ruled := func(p *table.Protocol, r table.Rule) {
		p.Values, p.Messages[0].Rules = []table.Value{{Name: "v", Max: 1}}, []table.Rule{r}
	}
	for want, spoil := range map[string]func(*table.Protocol){
		"65 states":                  func(p *table.Protocol) { chainOf(p, 65) },
		`state "Done" has limits`:    func(p *table.Protocol) { p.States[2].BytesMax = 1 },
		"Timeout 24h0m0.000000001s":  func(p *table.Protocol) { p.States[0].Timeout = 24*time.Hour + 1 },
		"Spread 23h59m0.000000001s":  func(p *table.Protocol) { p.States[0].Spread = 24*time.Hour - time.Minute + 1 },
		"marks 0 and 4097":           func(p *table.Protocol) { p.Messages[0].Pipeline.High = 4097 },
		"marks 1 and 0":              func(p *table.Protocol) { p.Messages[0].Pipeline.Low = 1 },
		"Ask: no New":                func(p *table.Protocol) { p.Messages[0].New = func() table.Message { return nil } },
		"Bye: no New":                func(p *table.Protocol) { p.Messages[2].New, p.Messages[2].Rules = nil, within(0, 1) },
		"and Ask (tag 2":             func(p *table.Protocol) { p.Messages[2].Name = "Ask" },
		"Min and Max are for Within": func(p *table.Protocol) { ruled(p, table.Rule{Op: set.Op, Field: "N", Of: set.Of, Value: "v", Min: 1}) },
		"pipelined, and Ask has the rule": func(p *table.Protocol) {
			ruled(p, set)
			p.Messages[0].Pipeline.High = 2
		},
		"and Answer (tag 1, *table_test.tagged)": func(p *table.Protocol) {
			p.Messages[0].New = func() table.Message { return &tagged{tag: 0} }
			p.Messages[1].New = func() table.Message { return &tagged{tag: 1} }
		},
	} {
		p := Quiz()
		spoil(p)
		err := p.Validate()
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n")
	}
}

func TestSidesAndOperationsHaveNames(t *testing.T) {
	require.Equal(t, "[nobody initiator responder]", fmt.Sprint([]table.Agency{table.Nobody, table.Initiator, table.Responder}))
	ops := []table.Op{table.Within, table.AtMost, table.Equals, table.Fits, table.Set, table.Add, table.Take}
	require.Equal(t, "[within at most equals fits set add take]", fmt.Sprint(ops))
}

func TestEqualsRefusesAGreaterNumberToo(t *testing.T) {
	p := &table.Protocol{Values: []table.Value{{Name: "v", Max: 10}}}
	spec := &table.MessageSpec{Rules: []table.Rule{{Op: table.Equals, Field: "N", Of: countOf, Value: "v"}}}
	require.Error(t, p.Apply([]uint64{4}, spec, &items{N: 5}))
}

func TestFindChoosesAmongSpecsOfOneTagByState(t *testing.T) {
	p := Quiz()
	chainOf(p, 5) // Ask now has three specs
	require.NoError(t, p.Validate())
	for i := range p.Messages {
		spec := &p.Messages[i]
		require.Same(t, spec, p.Find(spec.From[0], spec.Tag))
	}
	require.Nil(t, p.Find("Busy", p.Messages[0].Tag))
}
