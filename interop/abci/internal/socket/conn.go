// Package socket is a client of the ABCI socket protocol. Unlike CometBFT's own, it speaks to
// applications of both v0.38 to v0.40 (ABCI 2.0) and v1.0 (ABCI 2.1).
package socket

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
)

// ErrApplication says that the application has failed, is unreachable or has broken the protocol.
var ErrApplication = errors.New("abci: application failure")

const responseBytesMax = math.MaxInt32 // as in CometBFT

// method is a call with its field numbers in the messages Request and Response.
type method struct {
	name              string
	request, response protowire.Number
}

const (
	flushRequest      = 2
	flushResponse     = 3
	exceptionResponse = 1
)

// conn is one connection. Its calls take turns.
type conn struct {
	socket net.Conn
	fail   func(error)

	mu     sync.Mutex
	reader *bufio.Reader
	broken error
}

// exchange pipelines encoded requests of one method, and returns the encoded responses. An exception
// leaves the connection usable, and any other error does not.
func (c *conn) exchange(m method, requests ...[]byte) ([][]byte, error) {
	var frames []byte
	for _, r := range requests {
		frames = protowire.AppendBytes(frames, appendField(nil, m.request, r))
	}
	frames = protowire.AppendBytes(frames, appendField(nil, flushRequest, nil))

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.broken != nil {
		return nil, c.broken
	}
	var writing sync.WaitGroup // the application may stop reading until its responses are read
	defer writing.Wait()
	writing.Go(func() { _, _ = c.socket.Write(frames) }) // a failure also ends the read
	responses, exception, err := c.receive(m, len(requests))
	if err != nil {
		c.broken = fmt.Errorf("%w: %s: %w", ErrApplication, m.name, errors.Join(exception, err))
		_ = c.socket.Close() // it has failed already
		c.fail(c.broken)
		return nil, c.broken
	}
	if exception != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrApplication, m.name, exception)
	}
	return responses, nil
}

// receive reads count responses and that of the flush.
func (c *conn) receive(m method, count int) (responses [][]byte, exception, _ error) {
	for i := 0; ; i++ {
		kind, body, err := c.readResponse()
		switch {
		case errors.Is(err, io.EOF):
			return nil, exception, errors.New("the application has closed the connection")
		case err != nil:
			return nil, exception, err
		case i == count && kind == flushResponse:
			return responses, exception, nil
		case i < count && kind == m.response:
			responses = append(responses, body)
		case i < count && kind == exceptionResponse:
			for _, text := range fields(body, 1) {
				body = text
			}
			exception = fmt.Errorf("exception %.1000q", body)
		default:
			return nil, exception, fmt.Errorf("unexpected response of kind %d", kind)
		}
	}
}

func (c *conn) readResponse() (protowire.Number, []byte, error) {
	size, err := binary.ReadUvarint(c.reader)
	if err != nil {
		return 0, nil, err
	}
	if size > responseBytesMax {
		return 0, nil, fmt.Errorf("response of %d bytes, limit is %d", size, responseBytesMax)
	}
	raw := make([]byte, size)
	if _, err := io.ReadFull(c.reader, raw); err != nil {
		return 0, nil, err
	}
	kind, _, _ := protowire.ConsumeTag(raw)
	bodies := fields(raw, kind)
	if len(bodies) != 1 {
		return 0, nil, fmt.Errorf("malformed response of %d bytes", size)
	}
	return kind, bodies[0], nil
}

func appendField(message []byte, number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(message, number, protowire.BytesType), value)
}

// fields returns the values of a length-delimited field, or nil if the message is malformed.
func fields(message []byte, want protowire.Number) (values [][]byte) {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == want && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(message)
			value, _ := protowire.ConsumeBytes(message[tag:])
			values = append(values, value)
		}
		message = message[size:]
	}
	return values
}
