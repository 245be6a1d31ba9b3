package replica

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

// port is one HTTP interface of a node. Each has its own connections and limits.
type port struct {
	*Listener
	public bool
	routes stm.Var[http.Handler] // nil until the node runs
}

// listenHTTP opens Config.HTTP, and then Config.PublicHTTP if that is set.
func (r *Replica) listenHTTP() error {
	if err := r.addPort(r.cfg.HTTP, r.cfg.AnyHTTP, r.cfg.Public); err != nil {
		return err
	}
	r.url = r.ports[0].URL()
	if r.cfg.PublicHTTP == "" {
		return nil
	}
	if err := r.addPort(r.cfg.PublicHTTP, false, true); err != nil {
		return fmt.Errorf("--public-http: %w", err)
	}
	return nil
}

func (r *Replica) addPort(address string, anyPort, public bool) error {
	servers := max(1, r.cfg.Sharers)
	if r.cfg.PublicHTTP != "" {
		servers++
	}
	l, err := ListenHTTP(r.scope, address, anyPort, servers)
	if err != nil {
		return err
	}
	r.ports = append(r.ports, &port{Listener: l, public: public})
	return l.fitSubscribers(r.cfg.Subscribers, servers)
}

// PublicURL is the base of the node's public HTTP interface, or empty if it has none.
func (r *Replica) PublicURL() string {
	if last := r.ports[len(r.ports)-1]; last.public {
		return last.URL()
	}
	return ""
}

// serve begins to answer on a port.
func (r *Replica) serve(p *port) {
	var h http.Handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { r.serveHTTP(p, w, req) })
	if p.public {
		h = api.HideFailures(h)
	} else {
		h = api.AllowHosts(append([]string{r.cfg.HTTP}, r.cfg.Hosts...), h)
	}
	p.Serve(r.scope, api.AllowOrigins(r.cfg.CORS, h))
}

// publiclyServed hides the node's failures where they are part of another answer, which
// api.HideFailures lets pass.
type publiclyServed struct{ served }

// Status implements api.Node.
func (s publiclyServed) Status(tx *stm.Tx) api.Status { return s.served.Status(tx).Public() }

// SubmitBatch implements api.BatchSubmitter.
func (s publiclyServed) SubmitBatch(ctx context.Context, raws [][]byte) []error {
	errs := s.served.SubmitBatch(ctx, raws)
	for i, err := range errs {
		if err != nil && !errors.As(err, new(*api.InvalidError)) {
			errs[i] = errors.New(api.PublicReason(err.Error()))
		}
	}
	return errs
}
