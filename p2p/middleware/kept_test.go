package middleware_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/table"
)

// Tracers keep, compare and encode their events, also on other goroutines, so an event must not reach the message.
func TestEventHoldsNoContents(t *testing.T) {
	var events []middleware.Message
	keep := func(_ context.Context, m middleware.Message) { events = append(events, m) }
	require.NoError(t, pings(middleware.Wrap(keepalive.Answer, middleware.Trace(keep)), 2))
	first, second := events[1], events[3]
	first.MessageSpec, second.MessageSpec = nil, nil // it has functions
	//lint:ignore SA1026 the field with functions is nil
	encoded, err := json.Marshal(second)
	require.NoError(t, err)
	require.JSONEq(t, `{"Peer":"alice","Protocol":"keepalive","State":"Pinged","Bytes":3,"Sent":true,"Took":0}`, string(encoded))
	require.True(t, first == second, "two answers with different cookies give different events")
}

func TestSendingIsKnownOnlyDuringATap(t *testing.T) {
	var session *p2p.Session
	var sending []table.Message
	serve := func(ctx context.Context, c p2p.Conn) error {
		return keepalive.Answer(ctx, c.Tapped(func(s *p2p.Session, _ table.Step) error {
			session, sending = s, append(sending, s.Sending())
			return nil
		}))
	}
	require.NoError(t, pings(serve, 1))
	require.Equal(t, []table.Message{nil, &keepalive.MsgPong{}, nil}, sending)
	require.Nil(t, session.Sending())
}
