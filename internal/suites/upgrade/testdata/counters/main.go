// Command counters is a user's replicated service, which the upgrade tests build from each tree. It
// must keep compiling against release b2de3a6, except for the files with _v030 or _v040 in their names.
// Without -http it prints the ID of -dir.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

var (
	dir      = flag.String("dir", "", "the directory with the key")
	address  = flag.String("http", "", "HOST:PORT for the test")
	listen   = flag.String("listen", "", "HOST:PORT for peers; without it, the program is a client")
	peers    = flag.String("peers", "", "the members")
	protocol = flag.String("consensus", "raft", "the protocol")
	cluster  = flag.String("cluster", "first", "the cluster's name")
	restore  = flag.String("restore", "", "a backup to begin from")
	state    = flag.String("state", "memory", "the kind of state machine")
)

const (
	timeout                               = 500 * time.Millisecond
	countQuery service.Query[string, int] = "count"
)

// states has the values of -state.
var states = map[string]func(context.Context, *registry.Scope){
	"memory": func(ctx context.Context, s *registry.Scope) { serve(ctx, s, newMemory, strings.Clone) },
	"disk":   func(ctx context.Context, s *registry.Scope) { serve(ctx, s, newDisk, strings.Clone) },
}

// A constructor returns a member's machine, and may complete its configuration.
type constructor[C any] func(context.Context, *service.Config) machine[C]

// A command names a counter to increment.
type machine[C any] interface {
	service.Machine[C, int]
	count(tx *stm.Tx, name string) (int, error)
}

type memory struct{ *service.Map[string, int] }

func newMemory(context.Context, *service.Config) machine[string] {
	return memory{service.NewMap[string, int]()}
}

func (m memory) count(tx *stm.Tx, name string) (int, error) {
	n, _ := m.Get(tx, name)
	return n, nil
}

func (m memory) Apply(ctx context.Context, _ uint64, name string) (int, error) {
	return stm.Query(ctx, func(tx *stm.Tx) int {
		n, _ := m.Get(tx, name)
		m.Set(tx, name, n+1)
		return n + 1
	})
}

type disk struct{ *service.DiskMap }

func newDisk(ctx context.Context, c *service.Config) machine[string] {
	return disk{must(service.OpenDiskMap(ctx, c.Node.Store(), "counters"))}
}

func (d disk) count(tx *stm.Tx, name string) (int, error) {
	text, err := d.Get(tx, name)
	if text == nil {
		return 0, err
	}
	return strconv.Atoi(string(text))
}

func (d disk) Apply(ctx context.Context, _ uint64, name string) (int, error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) (int, error) {
		n, err := d.count(tx, name)
		return n + 1, errors.Join(err, d.Set(tx, name, fmt.Append(nil, n+1)))
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	flag.Parse()
	if id := must(service.Init(*dir)); *address == "" {
		fmt.Print(id)
		return
	}
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	must(0, registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		states[*state](ctx, s)
		go func() { log.Fatal(http.ListenAndServe(*address, nil)) }()
		<-stop.Done()
		return nil
	}))
}

func serve[C any](ctx context.Context, s *registry.Scope, newMachine constructor[C], command func(name string) C) {
	client := open(ctx, s, newMachine)
	route("/add", func(r *http.Request) (int, error) {
		return client.ProposeOnce(r.Context(), r.FormValue("id"), command(r.FormValue("name")))
	})
	route("/count", func(r *http.Request) (int, error) { return countQuery.Ask(r.Context(), client, r.FormValue("name")) })
	route("/status", func(r *http.Request) (service.Status, error) { return client.FetchStatus(r.Context()) })
}

func route[T any](path string, answer func(*http.Request) (T, error)) {
	http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		if value, err := answer(r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		} else {
			w.Write(must(json.Marshal(value)))
		}
	})
}

func open[C any](ctx context.Context, s *registry.Scope, newMachine constructor[C]) *service.Client[C, int] {
	entry, members := must(builtin.Catalog().Lookup(*protocol)), strings.Split(*peers, ",")
	if *listen == "" {
		return must(service.Dial[C, int](ctx, s, service.ClientConfig{
			Dir: *dir, Peers: members, Cluster: *cluster, Timeout: timeout, Quorum: entry.Traits.Byzantine,
		}))
	}
	node := must(service.OpenNode(ctx, s, *dir, *listen))
	c := service.Config{
		Node: node, Peers: members, Cluster: *cluster, Protocol: entry.Protocol, Timeout: timeout,
		Authorize: func(service.ID) service.Access { return service.WriteAccess },
		// With so short a history, a member that was down needs a snapshot from the others.
		Tune: func(c *host.Config) { c.SnapshotEvery, c.Keep, c.Log.SnapshotEvery, c.Log.Trailing = 8, 8, 8, 2 },
	}
	m := newMachine(ctx, &c)
	c.Queries = []service.Handler{countQuery.Handle(m.count)}
	if *restore != "" {
		c.Restore = must(os.Open(*restore))
	}
	replica := must(service.Open(ctx, s, c, m))
	route("/local", func(r *http.Request) (int, error) {
		name := r.FormValue("name")
		return stm.Atomically(r.Context(), func(tx *stm.Tx) (int, error) { return m.count(tx, name) })
	})
	http.HandleFunc("/backup", func(w http.ResponseWriter, r *http.Request) { must(replica.Backup(r.Context(), w)) })
	return replica.Client
}
