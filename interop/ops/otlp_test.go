//go:build linux

package ops

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/synodkit/synod/internal/netns"
)

func TestSpansCrossProcesses(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	var mu sync.Mutex
	traces := map[string]map[string]*otlp.Span{} // by trace ID and node
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var export collector.ExportTraceServiceRequest
		body, err := io.ReadAll(r.Body)
		if err != nil || !assert.NoError(t, proto.Unmarshal(body, &export)) {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		from := export.ResourceSpans[0]
		for _, s := range from.ScopeSpans[0].Spans {
			if traces[string(s.TraceId)] == nil {
				traces[string(s.TraceId)] = map[string]*otlp.Span{}
			}
			traces[string(s.TraceId)][from.Resource.Attributes[0].Value.GetStringValue()] = s
		}
	}))
	t.Cleanup(receiver.Close)
	up(t, "--consensus", "tendermint", "--nodes", "4", "--slot", "500ms", "--load", "20", "--processes", "--otlp", receiver.URL)

	eventually(t, func(c *assert.CollectT) {
		mu.Lock()
		defer mu.Unlock()
		for _, spans := range traces {
			if root := spans["node0"]; len(spans) == 4 && root.Name == "submit transaction" {
				require.Equal(c, root.SpanId, spans["node3"].ParentSpanId)
				require.Len(c, root.Links, 1)
				block := traces[string(root.Links[0].TraceId)]
				require.Len(c, block, 4)
				require.NotEmpty(c, block["node1"].Events, "consensus events")
				return
			}
		}
		c.Errorf("none of %d traces follows a transaction over all nodes", len(traces))
	})
}
