package gen

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/p2p/table"
)

// pipe is the way that a role has with a message that it may send ahead. It becomes a state of its own, in which the role sends that message and receives whatever
// answers it, and which everything leads back to.
type pipe struct {
	id   table.StateID
	role table.Agency
	spec *table.MessageSpec
}

// addPipes gives the model the states of its pipelines, after the table's own.
func (m *model) addPipes() {
	plain := m.Protocol
	p := *plain
	p.States, p.Messages = slices.Clone(p.States), slices.Clone(p.Messages)
	for i := range plain.Messages {
		spec := &plain.Messages[i]
		if spec.Pipeline.High == 0 {
			continue
		}
		from := plain.State(spec.From[0])
		one := pipe{from.Name + "Pipeline", from.Agency, spec}
		m.pipes = append(m.pipes, one)
		p.States = append(p.States, table.State{Name: one.id, Agency: other(from.Agency)})
		seen := map[string]bool{}
		for _, id := range plain.Answering(spec) {
			for _, answer := range m.sent(id) {
				if !seen[answer.Name] {
					seen[answer.Name] = true
					again := *answer
					again.From, again.To = []table.StateID{one.id}, one.id
					p.Messages = append(p.Messages, again)
				}
			}
		}
	}
	m.Protocol = &p
}

func other(role table.Agency) table.Agency { return table.Initiator + table.Responder - role }

// pipe is the pipeline that has a state, or nil.
func (m *model) pipe(id table.StateID) *pipe {
	for i := range m.pipes {
		if m.pipes[i].id == id {
			return &m.pipes[i]
		}
	}
	return nil
}

// foreign says whether a state is the other role's pipeline.
func (m *model) foreign(role table.Agency, id table.StateID) bool {
	p := m.pipe(id)
	return p != nil && p.role != role
}

// enterPipe is how the state that a message is sent from becomes its pipeline.
func (m *model) enterPipe(w *writer, role table.Agency, s *table.State) {
	p := m.pipe(s.Name + "Pipeline")
	if p == nil {
		return
	}
	t := m.stateType(role, p.id)
	w.line("\n// Pipeline is for sending up to %d %s before the first is answered.\nfunc (s %s) Pipeline() %s { return %s }",
		p.spec.Pipeline.High, p.spec.Name, m.stateType(role, s.Name), t, m.value(role, p.id, "s.turn"))
}

// pipeMethods are what a pipeline has besides Recv.
func (m *model) pipeMethods(w *writer, p *pipe) {
	t, from := m.stateType(p.role, p.id), p.spec.From[0]
	arg, msg := m.argument(p.spec)
	w.line("\n// %s sends a %s ahead; its answers come after those to the ones before. Call it while there is Room.", p.spec.Name, p.spec.Name)
	w.line("func (s %s) %s(%s) (%s, error) {\nnext, err := s.turn.Ahead(%s)\nreturn %s, err\n}", t, p.spec.Name, arg, t, msg, m.value(p.role, p.id, "next"))
	w.line("\n// Room says whether to send another now: up to %d, and then again once no more than %d are not answered.", p.spec.Pipeline.High, p.spec.Pipeline.Low)
	w.line("func (s %s) Room() bool { return s.turn.Room() }", t)
	w.line("\n// %s is the state that the pipeline began in, once every %s is answered; before that it is an error, which ends the session.", from, p.spec.Name)
	w.line("func (s %s) %s() (%s, error) { return %s, s.turn.Drained() }", t, from, m.stateType(p.role, from), m.value(p.role, from, "s.turn"))
}

// checkPipeNames: the methods of a pipeline, and of the state before it, must differ.
func (m *model) checkPipeNames() error {
	for _, p := range m.pipes {
		if slices.Contains([]string{"Recv", "Room", string(p.spec.From[0])}, p.spec.Name) {
			return fmt.Errorf("message %s: pipelined, and called like another method of its state", p.spec.Name)
		}
		if m.plain.State(p.id) != nil {
			return fmt.Errorf("state %s: called like the pipeline of %s", p.id, p.spec.Name)
		}
		for _, spec := range m.sent(p.spec.From[0]) {
			if spec.Name == "Pipeline" {
				return fmt.Errorf("message %s: called like the method for %s, which is pipelined from the same state", spec.Name, p.spec.Name)
			}
		}
	}
	return nil
}
