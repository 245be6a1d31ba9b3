package middleware_test

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/middleware"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/trace/logsink"
)

func TestMessageIsLoggedByName(t *testing.T) {
	var out bytes.Buffer
	step := table.Step{MessageSpec: &table.MessageSpec{Name: "Ping"}, Protocol: "keepalive", State: "Idle", Bytes: 3}
	logsink.To[middleware.Message](slog.NewJSONHandler(&out, nil), "")(t.Context(), middleware.Message{Peer: "p", Step: step})
	require.Contains(t, out.String(), `"peer":"p","messageSpec":"Ping","protocol":"keepalive","state":"Idle","bytes":3`)
}

func TestMessageWithoutASpecificationIsLoggedAndHasAKind(t *testing.T) {
	m := middleware.Message{Step: table.Step{Protocol: "keepalive", State: "Idle", Sent: true}, Took: 5}
	require.Equal(t, "keepalive/Idle", m.Kind())
	require.Contains(t, m.LogValue().String(), "sent=true took=5ns")
}
