package numbered

import (
	"math"
	"time"
)

// greeting is what a server tells its client in the number of Ready. Two builds may differ in their
// Kind, and a client that went by its own alone would overfill the server or take it for silent.
type greeting struct {
	answerBytes int
	within      time.Duration
}

func (k Kind) greeting() greeting { return greeting{k.AnswerBytes, k.Within} }

// number encodes the greeting, with its time rounded up to milliseconds.
func (g greeting) number() uint64 {
	milliseconds := min((g.within-1).Milliseconds()+1, math.MaxUint32)
	return uint64(g.answerBytes)<<32 | uint64(milliseconds)
}

// greetingOf decodes a number. It bounds the bytes, so that a stream always has room for a call.
func greetingOf(number uint64) greeting {
	return greeting{int(min(number>>32, MessageBytesMax)), time.Duration(uint32(number)) * time.Millisecond}
}

// serverKind returns the client's Kind with the server's limits.
func (g greeting) serverKind(k Kind) Kind {
	if g != (greeting{}) { // the node's own server sends none, and has the same Kind
		k.AnswerBytes, k.Within = g.answerBytes, g.within
	}
	return k
}
