package p2p

// Fresh is the check that each step by a Turn begins with.
func (t Turn) Fresh() bool { return t.fresh() }

// BufferBytes returns the capacity of both buffers.
func (s *Session) BufferBytes() int { return cap(s.in.data) + cap(s.out) }
