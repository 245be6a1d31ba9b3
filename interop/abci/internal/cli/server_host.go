package cli

import (
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/cometbft/cometbft/rpc/jsonrpc/server"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"

	"github.com/synodkit/synod/internal/hostcheck"
)

// rpcIsPrivate reports whether an RPC that listens on an address must refuse public host names. The node has
// only this one port, so beyond loopback it serves wallets and relayers under names that it does not know.
func (o *startOptions) rpcIsPrivate(address net.IP) bool {
	switch {
	case len(o.server.hosts) > 0:
		return true
	case o.server.certFile != "": // a browser refuses the certificate under a page's own name
		return false
	case slices.Contains(o.config.CORSOrigins, "*"): // every page may use the RPC anyway
		return false
	}
	return address.IsLoopback()
}

// allowHosts refuses requests under a public name that --http-host does not list. A web page whose own name
// resolves to the node could otherwise read its ledger.
func (o *startOptions) allowHosts(next http.Handler) http.Handler {
	hosts := slices.Concat(o.server.hosts, []string{o.RPC})
	var first sync.Once
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := hostcheck.Check(r, hosts)
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		// Some clients show only the status, such as those of a websocket. A page must not fill the log.
		first.Do(func() { o.log.Warn("the RPC has refused a request, and logs no further ones", "error", err) })
		answer := jsonrpc.RPCServerError(jsonrpc.JSONRPCIntID(-1), err)       // CometBFT's client shows no other body
		_ = server.WriteRPCResponseHTTPError(w, http.StatusForbidden, answer) // the client has left
	})
}
