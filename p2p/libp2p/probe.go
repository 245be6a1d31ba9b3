package libp2p

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/quic-go/quic-go"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// AnswerMax is how long a peer has to answer a probe. One that does not is gone: its process was killed, its machine or the line to it is down, or
// it is so busy that it is of no use.
const AnswerMax = 3 * time.Second

var errNoAnswer = errors.New("the peer does not answer")

var _ p2p.Prober = (*stream)(nil)

// Probe implements p2p.Prober.
func (s *stream) Probe() error {
	l := s.link
	type question struct {
		want uint64 // the answer that is waited for
		mine bool   // nobody has asked yet
	}
	q, _ := stm.Query(context.Background(), func(tx *stm.Tx) question {
		return question{l.answers.Get(tx) + 1, !l.asked(tx)}
	})
	if q.mine && !l.net.tasks.start("probe "+string(l.peer), l.probe) {
		return &GoneError{}
	}
	gone, _ := stm.Query(context.Background(), func(tx *stm.Tx) error {
		if err := s.ended.Get(tx); err != nil {
			return err
		}
		gone := l.gone.Get(tx)
		tx.Check(gone != nil || l.answers.Get(tx) >= q.want)
		return orElse(gone, l.unsent.Get(tx))
	})
	return gone
}

// asked says whether a probe is under way, and that one is from now on.
func (l *link) asked(tx *stm.Tx) bool {
	asking := l.asking.Get(tx)
	l.asking.Set(tx, true)
	return asking
}

// probe is a task: it asks, and closes what the answer condemns. That is the link itself if there is none, else the connections that
// would have taken its place.
func (l *link) probe(ctx context.Context) error {
	s, err := roundTrip(ctx, l.conn)
	if ctx.Err() == nil { // else the network ends, and leaves the connection to its host
		code := p2p.CodeSupplanted
		if err != nil {
			code = 0
		}
		for _, loser := range l.condemned(err) {
			loser.close(code)
		}
	}
	if s != nil {
		_ = s.Reset() // last: it may block while the peer does not read
	}
	return nil
}

// condemned are the links that must go now that the link's peer has answered, or has not because of err.
func (l *link) condemned(err error) []*link {
	shared := l.net.Shared()
	losers, _ := stm.Query(context.Background(), func(tx *stm.Tx) []*link {
		l.asking.Set(tx, false)
		if l.gone.Get(tx) != nil {
			return nil
		}
		if errors.Is(err, errNoAnswer) {
			l.lose(tx, &GoneError{Err: err})
			return []*link{l}
		}
		l.answers.Set(tx, l.answers.Get(tx)+1)
		l.unsent.Set(tx, err)
		if err != nil || shared {
			return nil
		}
		var losers []*link
		for _, other := range l.net.table.Get(tx)[l.peer] {
			if other != l && other.gone.Get(tx) == nil && other.against(l) == oldIsAsked {
				other.lose(tx, &GoneError{Code: p2p.CodeSupplanted})
				losers = append(losers, other)
			}
		}
		return losers
	})
	return losers
}

// roundTrip asks for what every libp2p host answers on a new stream, whichever protocols it speaks: the first line of a negotiation. A
// stream that the peer resets is an answer too, and so is any packet while QUIC grants no stream. The stream, if any, is to be reset.
// Only an error that wraps errNoAnswer says something about the peer.
func roundTrip(ctx context.Context, conn network.Conn) (network.Stream, error) {
	ctx, cancel := env.WithTimeout(ctx, AnswerMax)
	defer cancel()
	before, overQUIC := packetsReceived(conn)
	s, err := conn.NewStream(ctx)
	if errors.Is(err, network.ErrResourceLimitExceeded) {
		return nil, fmt.Errorf("libp2p: our own limits leave no stream for a probe: %w", err)
	}
	if overQUIC && errors.Is(err, context.DeadlineExceeded) && !conn.IsClosed() { // the peer has granted no stream
		if after, _ := packetsReceived(conn); after > before {
			return nil, nil
		}
		// quic-go asks for more streams only once, so a live peer may have had nothing to acknowledge.
		// If it is dead, QUIC's idle timeout ends the connection.
		return nil, fmt.Errorf("libp2p: the peer has granted no stream for a probe within %v", AnswerMax)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", errNoAnswer, ioError(conn, err))
	}
	stop := env.AfterFunc(ctx, func() { _ = s.SetDeadline(longAgo()) })
	defer stop()
	_, err = s.Write([]byte(token(multistream)))
	if err == nil {
		var n int
		if n, err = s.Read(make([]byte, 1)); n > 0 {
			return s, nil
		}
	}
	err = ioError(conn, err)
	var reset *p2p.ResetError
	if errors.As(err, &reset) && reset.Remote {
		return s, nil
	}
	return s, fmt.Errorf("%w within %v: %v", errNoAnswer, AnswerMax, err)
}

// packetsReceived counts the authentic packets that a QUIC connection has received.
func packetsReceived(conn network.Conn) (count uint64, overQUIC bool) {
	var c *quic.Conn
	if !conn.As(&c) {
		return 0, false
	}
	return c.ConnectionStats().PacketsReceived, true
}
