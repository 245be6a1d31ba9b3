package numbered

import "time"

// Kind is a request.Kind without its types.
type Kind struct {
	Name          string
	QuestionBytes int
	AnswerBytes   int
	Within        time.Duration
	Errors        Errors
}

// MessageBytesMax bounds Kind.QuestionBytes and Kind.AnswerBytes. With its tag, such a message is the
// largest that a protocol's table allows.
const MessageBytesMax = 16<<20 - 1

// Both ends of a stream enforce these limits, so they are part of the protocol.
const (
	callsMax = 256      // that are open on one stream
	bytesMax = 64 << 20 // of their questions, with Kind.AnswerBytes for each; the largest call has 32 MiB

	shortFramesMax = 3 // that follow a Question: its last Part, and a Cancel with and without declineBit
)

// These limits are a server's own.
const (
	publicBytesMax   = 256 << 20 // of the calls of all public peers together, once their questions are whole
	taskBytes        = 16 << 10  // is added for each such call, so that their number is bounded too
	arrivingBytesMax = 128 << 20 // of the parts of their unfinished questions
)

// replyTime is how long the context of a reply lasts. The rest of Within lets the answer travel.
func (k Kind) replyTime() time.Duration { return k.Within - k.Within/4 }

// roomTime is how long a public peer's question waits for room. With replyTime it stays below Within,
// or the peer would take a busy server for a silent one.
func (k Kind) roomTime() time.Duration { return k.Within / 8 }

// callTime is the longest that a caller waits: once for a place, and once for the answer.
func (k Kind) callTime() time.Duration { return 2 * k.Within }

// load is what some calls count against the limits.
type load struct {
	calls int
	bytes int64 // the calls that wait for a place can exceed 32 bits
}

// loadOf returns the load of one call.
func (k Kind) loadOf(questionBytes int) load { return load{1, int64(questionBytes + k.AnswerBytes)} }

func (l load) plus(other load) load  { return load{l.calls + other.calls, l.bytes + other.bytes} }
func (l load) minus(other load) load { return load{l.calls - other.calls, l.bytes - other.bytes} }

// fits reports whether a stream that takes so many calls has room for l.
func (l load) fits(calls int) bool { return l.calls <= calls && l.bytes <= bytesMax }
