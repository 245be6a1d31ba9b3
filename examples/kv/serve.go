package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/hostcheck"
	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
)

const serveHelp = `Run one member. A write is on a quorum's disks before it is answered. Any member takes any request:

  GET    /kv/KEY              linearizable read; ?stale=true reads this member's copy without a quorum
  GET    /kv?prefix=P         keys and values in order; ?limit=N (1,000) and ?after=KEY page, and "next" is the next page
  PUT    /kv/KEY              the body is the value; ?if=VALUE or ?if-revision=N compares and swaps
  DELETE /kv/KEY              with the same conditions; revision 0 means that the key is absent
  GET    /watch/KEY           a JSON line now and after changes, of which rapid ones may be merged
  GET    /status              leader, term, members and their lag
  GET    /health              200 if this member can serve a linearizable read, and otherwise 503 with the cause
  GET    /metrics             for Prometheus
  GET    /members
  POST   /members             {"add": [ADDRESS], "add_learners": [ADDRESS], "promote": [ID], "demote": [ID], "remove": [ID]}
  DELETE /members/ID
  POST   /leader/ID           transfer leadership
  GET    /backup              for --restore; the headers Backup-Term and Backup-Index say how recent it is
  POST   /fence?cluster=NAME  end this cluster for good, to recover from a lost quorum

KEY is the rest of the path, percent-decoded once and otherwise as given: a//b and a/../b are keys of
their own. Many clients remove "." and ".." before they send; use curl --path-as-is, or write / as %2F.

A key's ETag is its revision in double quotes. GET, PUT and DELETE obey If-Match and If-None-Match.
While a disk is nearly full, PUT gets status 507 and DELETE works. Overload gives 503 with Retry-After.

A write with the header Idempotency-Key can be repeated safely for two minutes, and while it is among the last
65,536 keys and sessions. If its answer was large and is no longer kept, the repetition gets status 409 and has
no effect. ?timeout=30s replaces a request's time limit.

The API has no authentication. Under a public host name that --http-host does not list, all routes but
/health and /metrics give status 403, which keeps web pages away.`

type serveOptions struct {
	service.Config
	http, restore string
	snapshotEvery uint16
	admins, hosts []string
}

func newServeCommand(protocol *catalog.Entry) *cobra.Command {
	var o serveOptions
	cmd := &cobra.Command{
		Use: "serve", Short: "Run one member with an HTTP API", Long: serveHelp, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			authorize, err := authorizeAdmins(o.admins)
			if err != nil {
				return err
			}
			for _, host := range o.hosts {
				if err := hostcheck.Validate(host); err != nil {
					return fmt.Errorf("--http-host %w", err)
				}
			}
			o.Protocol = protocol.Protocol
			o.Authorize = authorize
			// A reader that hangs must stop neither the member nor its shutdown.
			logqueue.RedirectLibp2p(logqueue.For(cmd.ErrOrStderr()))
			return serve(cmd.Context(), o, logqueue.For(cmd.OutOrStdout()))
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Dir, "dir", "", "the member's directory, from kv init (required)")
	f.StringVar(&o.GenerationDir, "generation-dir", "", "where to keep the counter that reveals an older copy of the store (default --dir)")
	f.StringSliceVar(&o.Peers, "peers", nil, "the members as ID@HOST:PORT, this one included")
	f.StringVar(&o.Listen, "listen", "", "HOST:PORT for the other members (default: this member's address in --peers)")
	f.StringVar(&o.http, "http", "127.0.0.1:8080", "HOST:PORT of the HTTP API")
	f.StringSliceVar(&o.hosts, "http-host", nil, "the public host names under which clients reach the HTTP API")
	f.StringSliceVar(&o.admins, "admin", nil, "the IDs that may operate this member with examples/admin; the same on all members")
	f.StringVar(&o.Cluster, "cluster", "default", "the cluster's name")
	f.BoolVar(&o.Join, "join", false, "wait to be added to the running cluster of --peers")
	f.StringVar(&o.restore, "restore", "", "found a cluster from this backup file; needs a new --cluster")
	f.DurationVar(&o.Timeout, "timeout", time.Second, "the timeout of an election or a round")
	f.Int64Var(&o.DiskReserve, "disk-reserve", 0, "bytes that writes must leave free on the disk, or -1 for none (default: 256 to 512 MiB, at most a third)")
	f.Uint16Var(&o.snapshotEvery, "snapshot-every", 0, "log entries or heights between snapshots, the same on all members (default: automatic)")
	f.Uint32Var(&o.Rules.Ready, "rules", 0, "switch to this version of the consensus rules once a quorum asks for it")
	f.Func("rules-ceiling", "never switch beyond this `version` of the consensus rules", func(text string) error {
		version, err := strconv.ParseUint(text, 10, 32)
		o.Rules.Ceiling = new(uint32(version))
		return err
	})
	cobra.CheckErr(cmd.MarkFlagRequired("dir"))
	return cmd
}

// adminID is the form of a service.ID. Without this check, a mistake would show only in an emergency.
var adminID = regexp.MustCompile(`^12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$`)

// authorizeAdmins returns the Config.Authorize for --admin.
func authorizeAdmins(ids []string) (func(service.ID) service.Access, error) {
	access := map[service.ID]service.Access{}
	for _, id := range ids {
		if !adminID.MatchString(id) {
			return nil, fmt.Errorf(`--admin %.80q: want an ID as "admin id" prints it, which begins with 12D3KooW and has 52 characters`, id)
		}
		access[service.ID(id)] = service.AdminAccess
	}
	return func(peer service.ID) service.Access { return access[peer] }, nil
}

// serve runs a member until stop ends, which is no error.
func serve(stop context.Context, o serveOptions, out io.Writer) error {
	listener, err := net.Listen("tcp", o.http)
	if err != nil {
		return fmt.Errorf("--http: %w", err)
	}
	defer listener.Close()
	if o.restore != "" {
		backup, err := os.Open(o.restore)
		if err != nil {
			return fmt.Errorf("--restore: %w", err)
		}
		defer backup.Close()
		o.Restore = backup
	}
	o.CommandBytes = commandBytesMax
	o.Tune = func(c *host.Config) {
		n := int(o.snapshotEvery)
		c.SnapshotEvery, c.Keep, c.Log.SnapshotEvery, c.Log.Trailing = n, n, n, n
	}
	return registry.Run(context.WithoutCancel(stop), func(ctx context.Context, s *registry.Scope) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(stop, cancel)()
		m, err := openMember(ctx, s, o.Config)
		if err != nil {
			return err
		}
		server := &http.Server{
			Handler: allowHosts(append(o.hosts, o.http), api{m}.handler()), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
			BaseContext: func(net.Listener) context.Context { return ctx }, ErrorLog: logqueue.ServerLog(),
		}
		s.Go("http", func(context.Context) error {
			if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
				return err
			}
			return nil
		})
		fmt.Fprintf(out, "member %s serves http://%s\n", m.Node().ID(), listener.Addr())
		reportChanges(ctx, m, out)
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = server.Shutdown(grace) // Close ends what remains
		return server.Close()
	})
}
