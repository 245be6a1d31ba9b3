package replica

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/history"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
	"github.com/synodkit/synod/trace/promsink"
)

// metrics are one node's, in a registry of their own.
type metrics struct {
	prometheus.Registerer
	standard prometheus.Registerer // without our prefix, for series whose names other dashboards know
	handler  http.Handler
}

func newMetrics() metrics {
	r := prometheus.NewRegistry()
	return metrics{prometheus.WrapRegistererWithPrefix("synod_", r), r, promhttp.HandlerFor(r, promhttp.HandlerOpts{MaxRequestsInFlight: 4})}
}

// gauges are the figures that the testnet adds to the node's.
type gauges struct {
	Host    process.Figures
	Waiting int `metric:"mempool_transfers" help:"Transfers that wait for a block."`
}

// watchVersion shows the newest version of a ledger that has versions.
func (m metrics) watchVersion(newest *uint32) {
	if newest == nil {
		return
	}
	opts := prometheus.GaugeOpts{Name: "newest_app_version", Help: "Highest version of the ledger that the program has."}
	m.MustRegister(prometheus.NewGaugeFunc(opts, func() float64 { return float64(*newest) }))
}

// portFigures are the sums over a node's ports.
type portFigures struct {
	Streams int               `metric:"http_streams" help:"Clients that follow /events or /history."`
	Refused map[string]uint64 `metric:"http_refused_total" help:"Requests that got status 503 because too many of their kind were under way."`
}

// watchPorts shows how much of their limits the ports use.
func (m metrics) watchPorts(ports []*port) {
	promsink.Poll(m, func() (portFigures, error) {
		sum := portFigures{Refused: map[string]uint64{}}
		for _, p := range ports {
			sum.Streams += p.usage.Streams()
			for kind, count := range p.usage.Refused() {
				sum.Refused[kind] += count
			}
		}
		return sum, nil
	})
}

type historyFigures struct {
	Lag uint64 `metric:"history_lag_blocks" help:"Final blocks that the history has yet to add."`
}

// watchHistory shows the lag of a history. x is nil if the node keeps none.
func (m metrics) watchHistory(x *history.Index) {
	if x != nil {
		promsink.Watch(m, func(tx *stm.Tx) historyFigures { return historyFigures{x.Lag(tx)} })
	}
}

// watch shows the figures of a running node.
func (m metrics) watch(n *app.Node, st store.Store) {
	m.standard.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	promsink.Poll(m, logqueue.Stats)
	if db, ok := st.(*pebble.DB); ok {
		promsink.Poll(m, db.Stats)
	}
	promsink.Watch(m, n.Core.Stats)
	promsink.Watch(m, n.Core.ConsensusStats)
	promsink.Watch(m, func(tx *stm.Tx) gauges {
		status, _ := n.Core.Consensus(tx)
		c := n.Consensus(tx)
		g := gauges{Host: process.FiguresOf(status, c.Stalled), Waiting: n.Status(tx).Mempool.Count}
		g.Host.Height, g.Host.Epoch, g.Host.Validators = c.Height, c.Epoch, len(c.Members) // the chain's, which an engine without a host has too
		return g
	})
}
