package service

import (
	"context"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
	"github.com/synodkit/synod/trace/promsink"
)

// figures are the metrics that are read at each scrape.
type figures struct {
	HasLeader bool   `help:"Whether this member knows a leader or a proposer."`
	IsLeader  bool   `help:"Whether this member leads."`
	Term      uint64 `help:"The term or the round."`
	Applied   uint64 `help:"The last applied log index or height."`
	Commands  uint64 `metric:"commands_total" help:"The index of the last applied command."`
	Lag       uint64 `help:"Entries or heights that this member is behind the most advanced one."`
	Version   uint64 `help:"The active version of the application."`

	Members          int `help:"Voters and learners."`
	MembersReachable int `help:"Members that have answered their last ping, with this one."`
	MembersDiverged  int `help:"Members whose state differs from that of the others."`
	Warnings         int `help:"The number of warnings in the status."`

	PendingCommands int     `help:"Commands that this member has admitted and not yet answered."`
	Overloaded      uint64  `metric:"overloaded_total" help:"Batches that this member has refused for their deadline."`
	NoSpace         bool    `help:"Whether commands are refused because a disk is nearly full."`
	DiskRoomBytes   float64 `help:"Free space above the reserve; infinite if it is not known."`

	Host   process.Figures
	Health health.Stats
	Voters health.ParticipationStats
}

// healthStats is health.Monitor.Stats for conditions that are derived on demand.
func healthStats(conditions []health.Condition) health.Stats {
	s := health.Stats{Ready: 1, Conditions: map[string]int{}}
	for _, kind := range health.Kinds() {
		s.Conditions[string(kind)] = 0
	}
	for _, c := range conditions {
		s.Conditions[string(c.Kind)] = 1
		if !c.Warning {
			s.Conditions[string(c.Kind)], s.Ready = 2, 0
		}
	}
	return s
}

func (r *reporter) figures(tx *stm.Tx) figures {
	s, b := r.status(tx), r.backlog.Get(tx)
	f := figures{
		HasLeader: s.Leader != "", IsLeader: s.Leader == r.self, Term: s.Term, Applied: s.Applied, Commands: s.Commands, Version: s.Version,
		Members: len(s.Members), Warnings: len(s.Warnings), PendingCommands: b.commands, Overloaded: b.refused,
		NoSpace: r.quota.refusal(tx) != nil, DiskRoomBytes: math.Inf(1),
	}
	f.Health = healthStats(s.Conditions)
	f.Voters = r.participation(tx).Stats()
	f.Host = process.FiguresOf(r.view.hostStatus(tx), f.Health.Conditions[string(health.NoQuorum)] > 0)
	if room := r.quota.own.Get(tx).bytes; room < unlimitedRoom {
		f.DiskRoomBytes = float64(room)
	}
	for _, m := range s.Members {
		if m.ID == r.self {
			f.Lag = m.Lag
		}
		if m.Reachable {
			f.MembersReachable++
		}
		if m.Reachable && m.Error != "" {
			f.MembersDiverged++
		}
	}
	return f
}

// registerMetrics implements Config.Metrics until s closes.
func (r *reporter) registerMetrics(s *registry.Scope) error {
	c := &r.config
	if c.Metrics == nil {
		return nil
	}
	own := prometheus.NewRegistry()
	failures := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "call_failures_total", Help: "Calls that have returned an error."}, []string{"kind"})
	own.MustRegister(failures)
	promsink.Watch(own, r.figures)
	promsink.Listen(own, &c.Trace)
	c.Trace.Call = trace.Tee(c.Trace.Call, func(_ context.Context, e CallEvent) {
		if e.Err != nil {
			failures.WithLabelValues(e.Kind).Inc()
		}
	})
	labels := prometheus.Labels{"cluster": c.Cluster, "group": c.Group, "member": string(r.self)}
	to := prometheus.WrapRegistererWithPrefix("synod_service_", prometheus.WrapRegistererWith(labels, c.Metrics))
	_, err := registry.Acquire(s, "metrics",
		func(context.Context) (*prometheus.Registry, error) { return own, marked(to.Register(own), ErrConfig) },
		func(context.Context, *prometheus.Registry) error { to.Unregister(own); return nil })
	return err
}
