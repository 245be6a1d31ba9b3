package replica

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/store"
)

// Config describes a replica. App, Name, Genesis and Keys.Host have no default.
type Config struct {
	App     *app.App
	Name    string
	Genesis chain.Genesis
	Keys    home.Keys // without a leader's key the node follows only

	Dir       string                // of the store; empty keeps it in memory
	Listen    string                // multiaddress; empty is any port of 127.0.0.1
	HTTP      string                // host:port; empty is any port of 127.0.0.1
	Transport libp2p.Transport      // TCP if empty
	Consensus string                // the App's first protocol if empty
	Refuse    func(p2p.PeerID) bool // whom not to talk to, beside those that the peer ledger refuses; must not block; nil refuses nobody
	Targets   governor.Targets      // how many peers to find besides those that Start is given; the zero value finds none
	Nearby    bool                  // find peers in the local network too, by multicast DNS; needs Targets
	Join      bool                  // begin an empty store with the state that a peer gives out, if one does, and not with the genesis; with Nearby, of one in the local network if need be

	// These are as in node.Config.
	JoinValidators, JoinBlock chain.Hash
	JoinBlockFrom             func(context.Context) (chain.Hash, error)
	CatchUp                   node.CatchUpConfig

	home.Reach
	PeersDir string // as in node.Config

	// GuardFile is a file outside Dir by which Listen notices that the store was emptied or replaced by
	// an older copy (package node/recovery). Empty turns that off.
	GuardFile string
	StateFile string // as in app.Config

	Log slog.Handler // of the node's events; nil is off

	home.Tuning
	Standby bool             // the leader key need not be in the genesis
	OTLP    string           // URL of a receiver of spans; empty is off
	Store   store.Store      // instead of Dir; it stays open
	CORS    []string         // origins whose pages may call the HTTP interface, from api.ParseOrigin
	Pprof   http.HandlerFunc // serves /debug/pprof/; nil is off
	// PublicUpload is as in app.Links.
	PublicUpload int
	// Sharers is how many HTTP servers share the process's descriptors. The default is 1.
	Sharers int
	// Faults is set for a node that a controller runs. Such a node takes any port of loopback if its
	// libp2p port is in use, and logs stalls as warnings, because the controller shows them.
	Faults  *fault.Injector
	AnyHTTP bool // take any port of loopback if HTTP cannot be bound

	PublicHTTP  string   // host:port of a second interface, for wallets and light clients; empty is none
	Public      bool     // HTTP is such an interface itself
	Hosts       []string // as in api.AllowHosts
	Subscribers int      // as in api.Extra, for each interface

	listed int            // api.TransfersMax, which tests lower
	limits mempool.Limits // tests lower them
}

func (c Config) complete() (Config, error) {
	switch {
	case c.Name == "":
		return c, errors.New("replica: Config.Name is missing")
	case c.Keys.Host.IsZero():
		return c, errors.New("replica: Config.Keys.Host is missing")
	}
	if c.HTTP == "" {
		c.HTTP = "127.0.0.1:0"
	}
	if c.Refuse == nil {
		c.Refuse = func(p2p.PeerID) bool { return false }
	}
	return c, c.Genesis.Validate()
}
