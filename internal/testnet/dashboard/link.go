package dashboard

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/synodkit/synod/internal/secretfile"
	"github.com/synodkit/synod/internal/secrets"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
)

// These describe the result of [rand.Text]. No route begins with such characters alone.
const (
	secretAlphabet  = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	secretLengthMin = 26
)

// KeepSecret returns the secret of the network in dir, so that an open tab outlasts a restart. It replaces
// one that is damaged or that others may read, which only ends the old links. The secret is usable even
// after an error, and is then not stored. Neither is it if dir is empty.
func KeepSecret(dir string) (string, error) {
	fresh := rand.Text()
	if dir == "" {
		return fresh, nil
	}
	path := filepath.Join(dir, home.SecretFile)
	if held, err := secretfile.Read(path); err == nil && len(held) >= secretLengthMin && looksLikeSecret(held) {
		return held, nil
	}
	return fresh, secrets.Replace(path, []byte(fresh+"\n"))
}

func looksLikeSecret(text string) bool { return text != "" && strings.Trim(text, secretAlphabet) == "" }

// bySecret serves controls below the path /secret/, and readOnly elsewhere. Every local user can reach the port.
// The secret is in the path, because a browser sends a cookie to all ports of a host, whoever listens there.
//
// The link of an earlier network leads to the read-only page too, which says where the new link is.
func bySecret(secret string, controls, readOnly http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		given, _, hasSlash := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if !hasSlash { // a link that is copied from a sentence may bring its punctuation along
			given = strings.TrimRight(given, ".,;:!)")
		}
		switch {
		case !looksLikeSecret(given):
			readOnly.ServeHTTP(w, r)
		case !hasSlash: // the page's addresses are relative
			http.Redirect(w, r, "/"+given+"/", http.StatusFound)
		case subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1:
			http.StripPrefix("/"+given, controls).ServeHTTP(w, r)
		default:
			http.StripPrefix("/"+given, readOnly).ServeHTTP(w, r)
		}
	})
}

// linkAdvice says where the link with the secret is.
const linkAdvice = `the link that the up command has printed after "dashboard"; its last part is in the file ` +
	home.SecretFile + " of the network's directory"

// withoutSecret refuses the requests of a route, and names the remedy.
func withoutSecret(route api.Route) api.Route {
	return api.JSON(route.Pattern, "", func(*http.Request) (api.Probe, error) {
		return api.Probe{}, &api.StatusError{Status: http.StatusForbidden, Reason: "this address is read-only: use " + linkAdvice}
	})
}
