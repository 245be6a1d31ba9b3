package numbered

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p"
)

// Errors are the sentinels of package request, which the errors of failures wrap.
type Errors struct {
	ReplyFailed, AnswerTooLarge, Busy error
}

// ErrUndecodable marks the error of a [Reply] that cannot decode its question.
var ErrUndecodable = errors.New("the question cannot be decoded")

var (
	errEnded    = errors.New("the endpoint's scope has ended")
	errOnlyAsks = fmt.Errorf("%w: the endpoint has no reply function", p2p.ErrProtocol)
)

// code says in a Failure why a call has no answer.
type code byte

const (
	codeFailed       code = 1 // the reply has returned an error
	codeLate         code = 2 // the reply has not answered in its time
	codeTooLarge     code = 3 // the answer exceeds Kind.AnswerBytes
	codeUndecodable  code = 4 // the question is no value of its type
	codeBusy         code = 5 // the limit for public peers or that of the stream is reached
	codeCancelled    code = 6 // the client has sent Cancel, or cannot be waiting any longer
	codeLongQuestion code = 7 // the question exceeds Kind.QuestionBytes
)

// errorOf returns what a code means to the caller, if k has the limits of the server.
func (k Kind) errorOf(c code) error {
	switch c {
	case codeFailed:
		return k.Errors.ReplyFailed
	case codeLate:
		return fmt.Errorf("%w: it has not answered in %v", k.Errors.ReplyFailed, k.replyTime())
	case codeTooLarge:
		return fmt.Errorf("%w: AnswerBytes is %d", k.Errors.AnswerTooLarge, k.AnswerBytes)
	case codeUndecodable:
		return fmt.Errorf("%w: it cannot decode the question, whose type differs or whose value chain.Unmarshal refuses", k.Errors.ReplyFailed)
	case codeBusy:
		return fmt.Errorf("%w: their limits are %d bytes, and %d for unfinished questions", k.Errors.Busy, publicBytesMax, arrivingBytesMax)
	case codeCancelled:
		return errors.New("the peer has given up the call")
	case codeLongQuestion:
		return fmt.Errorf("%w: the question exceeds the peer's QuestionBytes, which is lower than this node's", k.Errors.ReplyFailed)
	}
	return fmt.Errorf("%w with the unknown code %d", k.Errors.ReplyFailed, c)
}

// breach returns a violation, which the wire completes and reports.
func breach(kind p2p.ViolationKind, format string, args ...any) error {
	return &p2p.Violation{Kind: kind, Err: fmt.Errorf(format, args...)}
}
