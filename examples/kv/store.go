package main

import (
	"context"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace/promsink"
)

// entry is a key's value. Its revision is the index of the command that wrote it, or 0 if it has none.
type entry struct {
	Value    string `json:"value"`
	Revision uint64 `json:"revision"`
}

// command changes one key, if its conditions hold.
type command struct {
	Key        string
	Value      string
	Delete     bool     `cbor:",omitempty"`
	If         *string  `cbor:",omitempty"` // the key has this value
	IfRevision *uint64  `cbor:",omitempty"`
	IfAny      []uint64 `cbor:",omitempty"` // it has one of these revisions
	IfNone     []uint64 `cbor:",omitempty"` // and none of these
}

// allows reports whether the conditions hold for a key's entry.
func (c command) allows(e entry) bool {
	return (c.If == nil || e.Revision != 0 && *c.If == e.Value) && (c.IfRevision == nil || *c.IfRevision == e.Revision) &&
		(len(c.IfAny) == 0 || slices.Contains(c.IfAny, e.Revision)) && !slices.Contains(c.IfNone, e.Revision)
}

// result is a key's entry after a command.
type result struct {
	entry
	Changed  bool  `json:"changed"`
	Previous entry `json:"previous,omitzero"` // if it has changed
}

// version is service.Config.Version. Raise it when Apply or a type changes. Apply is the same under version 0, which
// older directories and backups have.
const version = 1

// values is the state machine.
type values struct{ *service.Map[string, entry] }

func (v values) Apply(ctx context.Context, index uint64, c command) (result, error) {
	return stm.Query(ctx, func(tx *stm.Tx) result {
		old, _ := v.Get(tx, c.Key)
		switch {
		case !c.allows(old):
			return result{entry: old}
		case c.Delete:
			v.Delete(tx, c.Key)
			return result{Changed: true, Previous: old}
		}
		v.Set(tx, c.Key, entry{c.Value, index})
		return result{entry{c.Value, index}, true, old}
	})
}

// Reclaims implements service.Reclaimer, so that keys can be deleted when a disk is nearly full.
func (values) Reclaims(c command) bool { return c.Delete }

// lookup returns the query for a key.
func (v values) lookup(key string) func(*stm.Tx) entry {
	return func(tx *stm.Tx) entry { e, _ := v.Get(tx, key); return e }
}

// member is a replica of the map.
type member struct {
	*service.Replica[command, result]
	values  values
	metrics *prometheus.Registry
}

func openMember(ctx context.Context, s *registry.Scope, c service.Config) (member, error) {
	v := values{service.NewMap[string, entry]()}
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	promsink.Poll(prometheus.WrapRegistererWithPrefix("synod_", metrics), logqueue.Stats)
	c.Metrics = metrics
	c.Version = version
	replica, err := service.Open(ctx, s, c, v)
	return member{replica, v, metrics}, err
}

func (m member) get(ctx context.Context, key string) (entry, error) {
	return service.Read(ctx, m.Replica, m.values.lookup(key))
}
