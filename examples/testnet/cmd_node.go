package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	golog "github.com/ipfs/go-log/v2"
	"github.com/spf13/cobra"

	"github.com/synodkit/synod/examples/testnet/home"
	"github.com/synodkit/synod/examples/testnet/replica"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// nodeOptions is what the command line of node asks for.
type nodeOptions struct {
	home       string
	instead    home.NodeConfig // of what the folder's says
	logLevel   string
	consensus  string
	untilStdin bool
	discover   bool
	mdns       bool
	join       bool
	firstStart bool
}

func newNode(stdout, stderr io.Writer) *cobra.Command {
	var o nodeOptions
	cmd := &cobra.Command{
		Use:   "node --home DIR",
		Short: "Run one node until SIGINT or SIGTERM; its first line says where it listens",
		Args:  noArguments,
		RunE:  func(cmd *cobra.Command, _ []string) error { return runNode(cmd.Context(), o, stdout, stderr) },
	}
	f := cmd.Flags()
	f.StringVar(&o.home, "home", "", "the node's folder, as init wrote it")
	f.StringVar(&o.instead.Transport, "transport", "", "tcp or quic, instead of the one in config.json")
	f.StringVar(&o.instead.Listen, "listen", "", "multiaddress to listen on, instead of the one in config.json")
	f.StringVar(&o.instead.HTTP, "http", "", "host:port of the HTTP interface, instead of the one in config.json")
	f.StringArrayVar(&o.instead.Peers, "peer", nil, "multiaddress of a peer, instead of those in config.json; may be repeated")
	f.BoolVar(&o.discover, "discover", false, "find more peers than those given")
	f.BoolVar(&o.mdns, "mdns", false, "find them in the local network too, by multicast DNS; without any peer if need be")
	f.BoolVar(&o.join, "join", true, "begin an empty store with the state of a peer, if one has a snapshot; else with the genesis")
	f.StringVar(&o.consensus, "consensus", "", consensusHelp)
	f.BoolVar(&o.firstStart, "first-start", false, firstStartHelp)
	f.StringVar(&o.logLevel, "log-level", "error", "debug, info, warn or error")
	f.BoolVar(&o.untilStdin, "until-stdin-closes", false, "end when standard input does: for a parent that may die")
	_ = f.MarkHidden("until-stdin-closes")
	_ = cmd.MarkFlagRequired("home")
	return cmd
}

// ready is the line that node prints once it answers.
type ready struct {
	Name    string `json:"name"`
	PID     int    `json:"pid"`
	HTTP    string `json:"http"`
	Address string `json:"address"`
}

// runNode runs a node until ctx ends.
func runNode(ctx context.Context, o nodeOptions, stdout, stderr io.Writer) error {
	if _, err := golog.Parse(o.logLevel); err != nil {
		return fmt.Errorf("--log-level %q: want debug, info, warn or error", o.logLevel)
	}
	n, err := home.LoadNode(o.home)
	if err != nil {
		return withWayOut(err, o.home)
	}
	if n, err = n.Override(o.instead); err != nil {
		return err
	}
	if err := checkNotEmptied(n.Dir, o.firstStart); err != nil {
		return err
	}
	if o.consensus, err = chooseConsensus(ctx, o.consensus, n.Genesis, n.Dir); err != nil {
		return err
	}
	logs := setupLogs(o.logLevel)
	// The scope does not end with ctx: an interrupt is noticed by its body, so that the node's end is the same in all cases.
	err = registry.Run(context.WithoutCancel(ctx), func(scoped context.Context, s *registry.Scope) error {
		running, interrupt := context.WithCancelCause(scoped)
		defer context.AfterFunc(ctx, func() { interrupt(errOver) })()
		if o.untilStdin {
			if err := whenStdinCloses(s, func() { interrupt(errOver) }); err != nil {
				return err
			}
		}
		cfg := replica.Config{
			Name: n.Config.Name, Genesis: n.Genesis, Keys: n.Keys, Dir: n.Store(), Listen: n.Config.Listen, HTTP: n.Config.HTTP,
			Transport: libp2p.Transport(n.Config.Transport), Consensus: replica.Consensus(o.consensus), Log: logs.handler, Join: o.join, Nearby: o.mdns,
		}
		if o.discover || o.mdns {
			cfg.Targets = found()
		}
		err := serveNode(running, s, cfg, n.Config.Peers, stdout, stderr)
		if cause := context.Cause(running); cause != nil {
			return cause
		}
		return err
	}, registry.WithName(n.Config.Name), registry.WithGrace(closeMax))
	leaks, failure := remains(err)
	if failure == nil && len(leaks) > 0 {
		failure = fmt.Errorf("left running: %v", leaks)
	}
	return withWayOut(failure, n.Dir)
}

// serveNode starts the replica, says so, and waits until ctx ends.
func serveNode(ctx context.Context, s *registry.Scope, cfg replica.Config, dial []string, stdout, stderr io.Writer) error {
	r, err := listenGuarded(ctx, s, cfg, stderr)
	if err != nil {
		return err
	}
	if err := r.Start(ctx, dial); err != nil {
		return err
	}
	line := ready{Name: r.Name(), PID: os.Getpid(), HTTP: r.URL(), Address: r.Address()}
	if err := json.NewEncoder(stdout).Encode(line); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
