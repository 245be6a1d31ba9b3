package p2p

const (
	// unreadBytesMax is what a stream takes for certain while its peer does not read. It is half of
	// the smallest window, because yamux grants more only once half has been used.
	unreadBytesMax = 128 << 10
	frameHeadMax   = 16 // what a format may put before a tag
)

// backlog holds the sizes of a pipeline's requests behind the oldest unanswered one. The peer reads
// the oldest for certain. It may not read the others before we have read its answers, so writing
// them could block both sides. Reading while a write blocks would avoid that, but would need a second
// goroutine, or a buffer for every answer.
type backlog struct {
	sizes    []int32 // a ring, made when a second request is first under way
	first    int     // the index of the next request to become the oldest
	bytes    int     // the sum of the sizes
	largest  int     // among the requests since the pipeline was last empty
	withheld int     // the size of the last request while it must stay in Session.out, otherwise 0
}

// enter records a request of size bytes, which count already includes.
func (p *pipeline) enter(size int) {
	b := &p.behind
	if p.count == 1 {
		b.first = 0
		b.largest = size
		return
	}
	if len(b.sizes) < p.message.Pipeline.High { // a table may pipeline several messages, one at a time
		b.sizes = make([]int32, p.message.Pipeline.High)
	}
	b.sizes[b.index(p.count-2)] = int32(size)
	b.bytes += size
	b.largest = max(b.largest, size)
	b.withheld = 0
	if p.mayDeadlock(b.bytes, p.count-1) {
		b.withheld = size
	}
}

// leave records that the oldest request is answered, which count already reflects.
func (p *pipeline) leave() {
	if p.count == 0 {
		return
	}
	b := &p.behind
	b.bytes -= int(b.sizes[b.first])
	b.first = b.index(1)
	if !p.mayDeadlock(b.bytes, p.count-1) {
		b.withheld = 0
	}
}

// index returns the place in the ring that is n behind the first.
func (b *backlog) index(n int) int {
	i := b.first + n
	if i >= len(b.sizes) {
		i -= len(b.sizes)
	}
	return i
}

// takesAnother reports whether a request as large as the earlier ones could be written now. Waiting
// until one has to be withheld would be too late for a caller that flushes each request.
func (p *pipeline) takesAnother() bool {
	return p.count == 0 || !p.mayDeadlock(p.behind.bytes+p.behind.largest, p.count)
}

// mayDeadlock reports whether the stream could be full in both directions: ours with requestBytes,
// and the peer's with the given number of answers.
func (p *pipeline) mayDeadlock(requestBytes, answers int) bool {
	return requestBytes > unreadBytesMax && answers > p.unreadAnswersMax()
}

// unreadAnswersMax returns how many answers the stream takes for certain while we do not read.
func (p *pipeline) unreadAnswersMax() int {
	answering := p.message.to
	for i := range answering.steps {
		if answering.steps[i].to != p.from { // an answer of several messages has no known size
			return 0
		}
	}
	return unreadBytesMax / (answering.BytesMax + frameHeadMax)
}
