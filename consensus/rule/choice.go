package rule

// choices is the nondeterminism inside one step of a model. Facts arrive and timers expire lazily:
// the question is decided when a rule asks, and the step is repeated for every combination of
// answers. What no rule asks about adds no states.
type choices struct {
	path []choice // the answers, replayed from the start and extended with first options
	used int

	step    uint64 // numbers the attempts: a timer gives consistent answers within one
	instant uint64 // a fact that has not arrived stays absent until this changes
	touched bool   // this attempt depends on a choice, or has recorded one in the state

	guess   guess
	guessed bool

	random  func() float64 // extends the path at random; nil: with first options
	steered steering       // if set, its scheduler decides what has arrived and expired
	arrival float64        // the probability that a fact has arrived
	expiry  float64        // the probability that a running timer has expired
	horizon float64        // timers that are set for longer expire rarely
}

type choice struct{ taken, options uint16 }

// guess answers every question in the same way, and records nothing.
type guess uint8

const (
	noGuess guess = iota
	guessYes
	guessNo
)

func (c *choices) begin() {
	c.step++
	c.instant++
	c.used, c.touched = 0, false
}

// take returns the next answer on the path, which it extends with fresh if there is none.
func (c *choices) take(fresh, options int) int {
	if c.used == len(c.path) {
		c.path = append(c.path, choice{uint16(fresh), uint16(options)})
	}
	c.used++
	c.touched = true
	return int(c.path[c.used-1].taken)
}

// flip answers a question. A search tries first before its opposite; a walk says yes with probability p.
func (c *choices) flip(first bool, p float64) bool {
	if c.guess != noGuess {
		c.guessed = true
		return c.guess == guessYes
	}
	fresh := 0
	if c.random != nil && (c.random() < p) != first {
		fresh = 1
	}
	return (c.take(fresh, 2) == 0) == first
}

// pick returns a number below n.
func (c *choices) pick(n int) int {
	switch {
	case n == 1:
		return 0
	case c.guess != noGuess:
		c.guessed = true
		return 0
	case c.random != nil:
		return c.take(int(c.random()*float64(n)), n)
	}
	return c.take(0, n)
}

// next moves to the next path, depth first. After the last one it leaves an empty path and returns false.
func (c *choices) next() bool {
	for c.path = c.path[:c.used]; len(c.path) > 0; c.path = c.path[:len(c.path)-1] {
		if last := &c.path[len(c.path)-1]; last.taken+1 < last.options {
			last.taken++
			return true
		}
	}
	return false
}

// records reports whether an answer is to be written to the state.
func (c *choices) records() bool {
	c.touched = c.touched || c.guess == noGuess
	return c.guess == noGuess
}

// guessing runs f with every question answered by g, and reports whether there was one.
func (c *choices) guessing(g guess, f func()) bool {
	was := c.guess
	defer func() { c.guess = was }()
	c.guess, c.guessed = g, false
	f()
	return c.guessed
}

// steering is a *steered, hidden so that importers of Space do not compile the model checker.
type steering interface {
	post(id int)
	arrived(e *entry) bool
}
