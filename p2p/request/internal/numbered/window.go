package numbered

import "time"

// windowMemory is for how many times Within a window stays small. Replies that use all their time
// look like a full link, and would otherwise keep it small for ever.
const windowMemory = 16

// window is how many calls a client keeps open at most. It begins at callsMax, and follows what the
// link answers in time. Without it, calls on a slow link would queue until every one of them is late.
type window struct {
	calls    int
	shrunkAt time.Time
}

// sample is what the end of a call tells about the link.
type sample struct {
	took      time.Duration // since the call got its place
	crowd     int           // how many calls were open then, including this one
	oldest    bool          // no older call is open
	slowReply bool          // the server says that the reply has run out of time
	postponed bool          // its question has let all others go first
}

// after returns the window after a call has ended. Abandoned calls open it too, since the slower
// members of a quorum get no others, and would miss its writes.
func (w window) after(s sample, now time.Time, within time.Duration) window {
	switch {
	case s.took > within && !s.slowReply && !s.postponed:
		return window{min(w.calls, max(1, s.crowd/2)), now}
	case w.calls == callsMax:
	case now.Sub(w.shrunkAt) > windowMemory*within:
		w.calls = callsMax
	case !s.oldest: // a small call may have overtaken the link's queue
	case s.took <= within*3/8: // twice as many would take three quarters of Within
		w.calls = max(w.calls, min(2*s.crowd, callsMax))
	case s.took <= within*3/4:
		w.calls = max(w.calls, min(s.crowd+1, callsMax))
	}
	return w
}
