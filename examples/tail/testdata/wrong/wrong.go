// Package wrong holds programs that do not compile: each takes one step that the protocol does not have.
// The comment on that line lists the names that the compiler's error must contain.
package wrong

import (
	"context"

	"github.com/synodkit/synod/examples/tail"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
)

func right(ctx context.Context, c p2p.Conn) error {
	idle, _ := tail.NewInitiator(ctx, c)
	busy, err := idle.More(&tail.MsgMore{Max: 1})
	if err != nil {
		return err
	}
	_, err = busy.Recv()
	return err
}

func receivesWithAgency(idle tail.InitiatorIdle) {
	_, _ = idle.Recv() // error: InitiatorIdle Recv
}

func sendsWithoutAgency(busy tail.InitiatorBusy) {
	_, _ = busy.More(&tail.MsgMore{Max: 1}) // error: InitiatorBusy More
}

func sendsTheOthersMessage(idle tail.InitiatorIdle) {
	_, _ = idle.Lines(&tail.MsgLines{}) // error: InitiatorIdle Lines
}

func sendsInTheWrongState(waiting tail.ResponderWaiting) {
	_, _ = waiting.Wait() // error: ResponderWaiting Wait
}

func sendsAnotherMessage(idle tail.InitiatorIdle) {
	_, _ = idle.More(&tail.MsgLines{}) // error: MsgLines MsgMore
}

func takesTheWrongNextState(busy tail.ResponderBusy, idle tail.ResponderIdle) {
	idle, _ = busy.Wait() // error: ResponderWaiting ResponderIdle
	_ = idle
}

func expectsWhatCannotCome(busy tail.InitiatorBusy) {
	m, _ := busy.Recv()
	switch m.(type) {
	case *tail.InitiatorBusyLines:
	case *tail.ResponderIdleBye: // error: ResponderIdleBye
	}
}

func forgetsThatItMayWait(busy tail.InitiatorBusy) {
	m, _ := busy.Recv()
	_ = m.Lines // error: InitiatorBusyMsg Lines
}

func goesOnAfterTheEnd(m *tail.ResponderIdleBye) {
	_ = m.Next // error: ResponderIdleBye Next
}

func mixesTheRoles(idle tail.ResponderIdle) {
	initiator(idle) // error: ResponderIdle InitiatorIdle
}

func initiator(tail.InitiatorIdle) {}

func makesUpAState(s *p2p.Session) {
	_ = tail.InitiatorIdle{turn: s.Turn()} // error: InitiatorIdle turn
}

func sendsAnotherMessageAhead(pipe chainsync.InitiatorIdlePipeline) {
	_ = pipe.Done() // error: InitiatorIdlePipeline Done
}

func sendsAheadWithoutAPipeline(busy chainsync.InitiatorCanAwait) {
	_, _ = busy.RequestNext() // error: InitiatorCanAwait RequestNext
}

func sendsAfterBye(idle tail.InitiatorIdle) {
	again, _ := idle.Bye() // error: Bye
	_ = again
}
