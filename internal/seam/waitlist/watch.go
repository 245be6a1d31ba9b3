package waitlist

// Context describes a context for whose end the owner of a List will call Interrupt.
type Context struct {
	Done        <-chan struct{}
	HasDeadline bool
}

// Sleeper is a wait that does not watch its context.
type Sleeper interface {
	// Interrupt makes it do so. It is called under the lock of the List.
	Interrupt()
}

// Watch promises that Interrupt will be called once c has ended, or earlier.
func (l *List) Watch(c *Context) { l.watched.Store(c) }

// Watched returns the context of the promise if done is its channel, and nil otherwise.
func (l *List) Watched(done <-chan struct{}) *Context {
	if c := l.watched.Load(); c != nil && c.Done == done {
		return c
	}
	return nil
}

// Interrupt takes the promise back, and interrupts the wait that relies on it.
func (l *List) Interrupt() {
	if l.watched.Load() == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watched.Store(nil)
	if l.sleeper != nil {
		l.sleeper.Interrupt()
	}
}

// EnterAsleep is Enter for a wait under a watched context. If it returns true, s is interrupted
// when the context ends. Only one wait at a time can rely on that; l holds that one strongly, as the
// context's channel would.
func (l *List) EnterAsleep(p *Place, s Sleeper) (watched bool) {
	l.enter(p)
	defer l.mu.Unlock()
	c := l.watched.Load()
	if c == nil || l.sleeper != nil {
		return false
	}
	select {
	case <-c.Done: // Interrupt may have come before Watch
		return false
	default:
	}
	l.sleeper, p.asleep = s, true
	return true
}
