package tracing

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	defaultTimeout = 10 * time.Second // of a request
	idleTimeout    = 90 * time.Second // of a connection
)

// newClient returns an HTTP client for an endpoint with a login or a query. The SDK applies the variables for
// certificates and the timeout only to a client of its own, so this reads them as the SDK does.
// It skips an unusable value, which the SDK still logs.
func newClient(endpoint *url.URL) *http.Client {
	secure := new(tls.Config)
	timeout := defaultTimeout
	for _, prefix := range []string{"OTEL_EXPORTER_OTLP_", "OTEL_EXPORTER_OTLP_TRACES_"} { // the second prevails
		variable := func(name string) string { return strings.TrimSpace(os.Getenv(prefix + name)) }
		if authorities := readAuthorities(variable("CERTIFICATE")); authorities != nil {
			secure.RootCAs = authorities
		}
		if own, err := tls.LoadX509KeyPair(variable("CLIENT_CERTIFICATE"), variable("CLIENT_KEY")); err == nil {
			secure.Certificates = []tls.Certificate{own}
		}
		if millis, err := strconv.Atoi(variable("TIMEOUT")); err == nil && millis >= 0 {
			timeout = time.Duration(millis) * time.Millisecond
		}
	}
	next := http.DefaultTransport
	if secure.RootCAs != nil || secure.Certificates != nil {
		next = &http.Transport{
			Proxy: http.ProxyFromEnvironment, TLSClientConfig: secure, ForceAttemptHTTP2: true,
			TLSHandshakeTimeout: defaultTimeout, IdleConnTimeout: idleTimeout,
		}
	}
	return &http.Client{Transport: wholeURL{endpoint, next}, Timeout: timeout}
}

// readAuthorities returns the certificates in a PEM file, or nil if it has none.
func readAuthorities(path string) *x509.CertPool {
	text, err := os.ReadFile(path)
	pool := x509.NewCertPool()
	if err != nil || !pool.AppendCertsFromPEM(text) {
		return nil
	}
	return pool
}

// wholeURL adds the endpoint's credentials and query to requests, since the SDK leaves them out.
type wholeURL struct {
	endpoint *url.URL
	next     http.RoundTripper
}

func (w wholeURL) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Response == nil { // a redirect may lead to another host
		r = r.Clone(r.Context())
		r.URL.RawQuery = w.endpoint.RawQuery
		if user := w.endpoint.User; user != nil {
			password, _ := user.Password()
			r.SetBasicAuth(user.Username(), password)
		}
	}
	return w.next.RoundTrip(r)
}
