package tracing

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "OTEL_") {
			os.Unsetenv(name)
		}
	}
	registrytest.NoLeaks(m)
}

// receiver returns the address of a server for HTTP and gRPC, and the requests that it gets.
func receiver(t *testing.T, status int) (string, <-chan string) {
	requests := make(chan string, 100)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		head, _ := httputil.DumpRequest(r, false)
		body, _ := io.ReadAll(r.Body)
		requests <- string(head) + string(body)
		w.WriteHeader(status)
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), requests
}

func exportOne(t *testing.T, endpoint string) (warned error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p, err := New(ctx, Config{Endpoint: endpoint, Node: "node0", Warn: func(err error) { warned = err }})
	require.NoError(t, err)
	if p != nil {
		p.Chain(ctx, chainsel.Event{Verdict: chainsel.Extended})
		require.NoError(t, p.spans.ForceFlush(ctx))
		cancel()
		require.ErrorIs(t, p.Run(ctx), context.Canceled)
	}
	return warned
}

func TestVariablesAndEndpoints(t *testing.T) {
	const base = "EXPORTER_OTLP_ENDPOINT=http://HOST/base/ "
	for _, c := range []struct{ flag, variables, want string }{
		{"", base, "/base/v1/traces node0"},
		{"", base + "EXPORTER_OTLP_HEADERS=x-token=example SERVICE_NAME=payments RESOURCE_ATTRIBUTES=tier=staging", "X-Token payments staging node0"},
		{"", base + "EXPORTER_OTLP_PROTOCOL=http/json", "application/json"},
		{"", base + "TRACES_SAMPLER=always_off", ""},
		{"", "EXPORTER_OTLP_PROTOCOL=grpc EXPORTER_OTLP_ENDPOINT=http://HOST", "TraceService/Export adopt"},
		{"", "EXPORTER_OTLP_PROTOCOL=grpc EXPORTER_OTLP_ENDPOINT=HOST EXPORTER_OTLP_INSECURE=true", "TraceService/Export adopt"},
		{"", "EXPORTER_OTLP_ENDPOINT=http://HOST/in?tenant=7", "/in/v1/traces?tenant=7"},
		{"", base + "EXPORTER_OTLP_TRACES_ENDPOINT=http://HOST?tenant=7", "/?tenant=7"},
		{"", base + "EXPORTER_OTLP_TRACES_ENDPOINT=http://HOST/?tenant=7", "/?tenant=7"},
		{"http://HOST", "EXPORTER_OTLP_PROTOCOL=grpc", "/v1/traces adopt"},
		{"http://a:b@HOST/in?tenant=7", "", "/in?tenant=7 YTpi"},
	} {
		t.Run(c.flag+c.variables, func(t *testing.T) {
			address, requests := receiver(t, http.StatusBadRequest)
			for variable := range strings.FieldsSeq(strings.ReplaceAll(c.variables, "HOST", address)) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv("OTEL_"+name, value)
			}
			warned := exportOne(t, strings.ReplaceAll(c.flag, "HOST", address)+FromEnv(os.Getenv))
			if c.want == "" {
				require.Empty(t, requests)
				return
			}
			require.ErrorContains(t, warned, "400")
			got := <-requests
			for want := range strings.FieldsSeq(c.want) {
				require.Contains(t, got, want)
			}
		})
	}
}

func TestOnlyABadFlagStopsTheNode(t *testing.T) {
	_, err := New(t.Context(), Config{Endpoint: "no URL"})
	require.ErrorContains(t, err, `"no URL": want an HTTP URL`)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "no URL")
	require.ErrorContains(t, exportOne(t, FromEnv(os.Getenv)), "tracing is off")
	t.Setenv("OTEL_SDK_DISABLED", "true")
	require.Empty(t, FromEnv(os.Getenv))
}

func TestUnusableBatchingIsOnlyAWarning(t *testing.T) {
	for _, name := range []string{"OTEL_BSP_MAX_QUEUE_SIZE", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "OTEL_BSP_SCHEDULE_DELAY"} {
		for _, value := range []string{"0", "-1", "999999999999999999", "many"} {
			t.Run(name+"="+value, func(t *testing.T) {
				t.Setenv(name, value)
				address, requests := receiver(t, http.StatusOK)
				require.ErrorContains(t, exportOne(t, "http://"+address), name+` is "`+value)
				require.Len(t, requests, 1)
			})
		}
	}
}

func TestAMalformedEndpointHidesItsPassword(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")
	for endpoint, shown := range map[string]string{
		"htp://alice:secret@localhost:4318": "htp://***@localhost:4318",
		"http://alice:se/cret@localhost":    "http://***@localhost",
		"http://alice:s@ecret%@localhost":   "http://***@localhost",
		"alice:secret@localhost":            "***@localhost",
	} {
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
		require.ErrorContains(t, exportOne(t, endpoint), `OTLP endpoint "`+shown+`": want`)
	}
}

func TestLibrariesLinkNoOpenTelemetry(t *testing.T) {
	const root = "github.com/synodkit/synod/"
	deps, err := exec.Command("go", "list", "-deps", root+"node", root+"service", root+"catalog/builtin", root+"node/kvledger").Output()
	require.NoError(t, err)
	require.NotContains(t, string(deps), "opentelemetry")
}
