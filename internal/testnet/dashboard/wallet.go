package dashboard

import (
	"bytes"
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
)

// walletRoutes are what the client module needs to send from the page.
func (d *Dashboard) walletRoutes() []api.Route {
	routes := []api.Route{api.JSON("POST /api/sign", "", d.signTransaction)}
	for _, pattern := range []string{"GET /ledger", "GET /account/{id}", "GET /chain", "GET /validators", "GET /tx/{id}", "POST /tx", "POST /simulate"} {
		pattern = strings.Replace(pattern, "/", "/api/node/{node}/", 1)
		routes = append(routes, api.Route{Pattern: pattern, Handler: http.HandlerFunc(d.forward)})
	}
	return routes
}

// forward passes a request to the node that its path names.
func (d *Dashboard) forward(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.Atoi(r.PathValue("node"))
	if err != nil {
		http.NotFound(w, r)
		return
	}
	n, err := d.node(r.Context(), index)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	if err := checkRunning(n); err != nil { // the proxy would give no reason
		api.JSON("", "", func(*http.Request) (api.Probe, error) { return api.Probe{}, err }).Handler(w, r)
		return
	}
	r = r.Clone(r.Context())
	r.Header.Del("Origin") // localOnly has checked it, and to the node it is foreign
	proxy := api.Proxy(func(context.Context) string { return strings.TrimPrefix(n.URL, "http://") })
	http.StripPrefix("/api/node/"+r.PathValue("node"), proxy).ServeHTTP(w, r)
}

// signTransaction signs for the page, which never gets a key. It refuses all but kvledger
// transactions of this network. The message and the signature are hexadecimal.
func (d *Dashboard) signTransaction(r *http.Request) (string, error) {
	body, err := decode[struct {
		From    string `json:"from"`
		Message string `json:"message"`
	}](r)
	if err != nil {
		return "", err
	}
	if !slices.ContainsFunc(d.config.Accounts, func(a Account) bool { return a.Name == body.From }) {
		return "", invalid("from is %.80q, which is no account of this network", body.From)
	}
	message, err := hex.DecodeString(body.Message)
	if err != nil {
		return "", invalid("message: %w", err)
	}
	domain := sign.Domain{Kind: "kvledger/tx", Version: 1, Genesis: d.config.Genesis}
	content := message[min(len(message), len(domain.Message(nil))):]
	if !bytes.Equal(message, domain.Message(content)) {
		return "", invalid("the message is not a kvledger transaction for genesis %v", d.config.Genesis)
	}
	key, ok := d.config.Keys[body.From]
	if !ok {
		return "", invalid("the key of %s is encrypted: send with the tx command", body.From)
	}
	signature, err := domain.SignContext(r.Context(), key, content)
	return hex.EncodeToString(signature[:]), err
}
