package replica

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

// publicHeader makes a private port answer a request as a public port would. A server that passes on
// its visitors' requests sets it, and is then safe before either port. It can only take rights away.
const publicHeader = "Synod-Public"

// port is one HTTP interface of a node. Each has its own connections and limits.
type port struct {
	*Listener
	public bool
	routes stm.Var[http.Handler] // nil until the node runs

	visitors *port // answers the requests with publicHeader on the same Listener; nil on a public port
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
	p := &port{Listener: l, public: public}
	if !public {
		p.visitors = &port{Listener: l, public: true}
	}
	r.ports = append(r.ports, p)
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
	h := r.answer(p)
	if !p.public {
		h = api.AllowHosts(append([]string{r.cfg.HTTP}, r.cfg.Hosts...), divertVisitors(r.answer(p.visitors), h))
	}
	p.Serve(r.scope, api.AllowOrigins(r.cfg.CORS, h))
}

// answer returns the handler of a port, which also answers while the node starts.
func (r *Replica) answer(p *port) http.Handler {
	h := http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { r.serveHTTP(p, w, req) })
	if p.public {
		return api.HideFailures(h)
	}
	return h
}

// divertVisitors gives the requests with publicHeader to visitors, and all others to operator.
func divertVisitors(visitors, operator http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get(publicHeader) != "" {
			visitors.ServeHTTP(w, req)
			return
		}
		operator.ServeHTTP(w, req)
	})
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
