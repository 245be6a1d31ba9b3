package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelpHidesTheLoginOfTheSpanReceiver(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://alice:secret@localhost:4318")
	_, help, _ := command(t.Context(), "node", "--help")
	require.Contains(t, help, "http://***@localhost:4318")
	require.NotContains(t, help, "alice:secret")
}
