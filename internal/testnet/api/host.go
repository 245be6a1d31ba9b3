package api

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

func hostname(hostPort string) string {
	return strings.ToLower((&url.URL{Host: hostPort}).Hostname())
}

// IsLoopback reports whether a host, with or without a port, is localhost or a loopback address.
func IsLoopback(hostPort string) bool {
	name := hostname(hostPort)
	address, err := netip.ParseAddr(name)
	return name == "localhost" || err == nil && address.IsLoopback()
}

// CheckHost returns an error unless text is a host, with or without a port.
func CheckHost(text string) error {
	u, err := url.Parse("http://" + text)
	if err != nil || u.Host != text || u.Hostname() == "" || strings.Contains(text, "*") {
		return fmt.Errorf("%.80q: want a host name, such as node.example.org", text)
	}
	return nil
}

// AllowHosts refuses /checkpoint, /peers and /debug/ unless the request names loopback or one of the
// hosts, at any port. A web page whose own name resolves to loopback could otherwise read them.
func AllowHosts(hosts []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		checked := path == "/checkpoint" || strings.HasPrefix(path, "/peers") || strings.HasPrefix(path, "/debug/")
		named := func(host string) bool { return hostname(host) == hostname(r.Host) }
		if checked && !IsLoopback(r.Host) && !slices.ContainsFunc(hosts, named) {
			refuse(w, http.StatusForbidden, fmt.Errorf("the Host is %.80q, want localhost, a loopback address or a name given with --http-host", r.Host))
			return
		}
		next.ServeHTTP(w, r)
	})
}
