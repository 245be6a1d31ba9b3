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
