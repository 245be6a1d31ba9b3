package health

import "github.com/synodkit/synod/stm"

// Stats are a monitor's figures. The tags are for package trace/promsink.
type Stats struct {
	Ready      int            `help:"1 while the node has no condition other than warnings."`
	Conditions map[string]int `metric:"health,condition" help:"0 if the condition is absent, 1 if it is a warning, 2 if it makes the node unready."`
}

// Stats returns a figure for each of [Kinds], and for any other condition that holds.
func (m *Monitor) Stats(tx *stm.Tx) Stats {
	s := Stats{Ready: 1, Conditions: map[string]int{}}
	for _, kind := range Kinds() {
		s.Conditions[string(kind)] = 0
	}
	for _, c := range m.conditions.Get(tx) {
		s.Conditions[string(c.Kind)] = 1
		if !c.Warning {
			s.Conditions[string(c.Kind)], s.Ready = 2, 0
		}
	}
	return s
}
