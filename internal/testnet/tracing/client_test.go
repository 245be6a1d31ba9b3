package tracing

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func pemFile(t *testing.T, kind string, content []byte) string {
	path := filepath.Join(t.TempDir(), "file.pem")
	require.NoError(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600))
	return path
}

func TestCertificatesApplyWithALoginOrAQuery(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	certificate := pemFile(t, "CERTIFICATE", server.Certificate().Raw)
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	for prefix, endpoint := range map[string]string{
		"OTEL_EXPORTER_OTLP_":        server.URL + "?tenant=7",
		"OTEL_EXPORTER_OTLP_TRACES_": strings.Replace(server.URL, "://", "://alice:secret@", 1),
	} {
		t.Run(prefix, func(t *testing.T) {
			t.Setenv(prefix+"CERTIFICATE", certificate)
			t.Setenv(prefix+"CLIENT_CERTIFICATE", certificate)
			t.Setenv(prefix+"CLIENT_KEY", pemFile(t, "PRIVATE KEY", key))
			require.NoError(t, exportOne(t, endpoint))
		})
	}
}

func TestTheTimeoutOfTracesPrevails(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "1000")
	require.Equal(t, time.Second, newClient(new(url.URL)).Timeout)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "2000")
	require.Equal(t, 2*time.Second, newClient(new(url.URL)).Timeout)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "-1")
	require.Equal(t, time.Second, newClient(new(url.URL)).Timeout)
}
