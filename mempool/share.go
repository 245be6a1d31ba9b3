package mempool

import "math"

// share is a part of a pool: what some transactions take of each limit.
type share struct {
	count, bytes int
	cost         int64 // two costs within the limit can overflow an int of 32 bits
}

func (s share) plus(o share) share {
	return share{s.count + o.count, s.bytes + o.bytes, s.cost + o.cost}
}
func (s share) minus(o share) share {
	return share{s.count - o.count, s.bytes - o.bytes, s.cost - o.cost}
}

// times is s, n times.
func (s share) times(n int) share {
	return share{n * min(s.count, math.MaxInt/n), n * min(s.bytes, math.MaxInt/n), int64(n) * s.cost}
}

// within reports whether s is at most o, in everything.
func (s share) within(o share) bool {
	return s.count <= o.count && s.bytes <= o.bytes && s.cost <= o.cost
}

// all is what a pool can hold, remote what the lanes of remote peers can hold of it together.
func (l *Limits) all() share { return share{l.CountMax, l.BytesMax, int64(l.CostMax)} }

func (l *Limits) remote() share {
	return share{l.RemoteMax, l.RemoteBytesMax, int64(l.CostMax - l.CostMax/2)}
}
