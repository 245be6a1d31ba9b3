package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// clusterSize returns the fewest members that go on without one of them.
func clusterSize(protocol catalog.Entry) int {
	n := 3
	for protocol.Tolerates(n) == 0 && n < 16 {
		n++
	}
	return n
}

// localCluster runs members on loopback, in a temporary directory, until body returns.
func localCluster(ctx context.Context, protocol catalog.Entry, body func(context.Context, []member) error) error {
	dir, err := os.MkdirTemp("", "kv-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		var nodes []*service.Node
		c := service.Config{Protocol: protocol.Protocol, Timeout: 300 * time.Millisecond, CommandBytes: commandBytesMax}
		for i := range clusterSize(protocol) {
			node, err := service.OpenNode(ctx, s, filepath.Join(dir, strconv.Itoa(i)), "127.0.0.1:0")
			if err != nil {
				return err
			}
			nodes, c.Peers = append(nodes, node), append(c.Peers, node.Addresses()[0])
		}
		var members []member
		for _, c.Node = range nodes {
			m, err := openMember(ctx, s, c)
			if err != nil {
				return err
			}
			members = append(members, m)
		}
		return body(ctx, members)
	})
}

// tour writes, stops the leader, and finds everything at another member.
func tour(ctx context.Context, protocol catalog.Entry, w io.Writer) error {
	return localCluster(ctx, protocol, func(ctx context.Context, members []member) (err error) {
		var last result
		for _, c := range []command{{Key: "ada", Value: "1"}, {Key: "grace", Value: "2"}, {Key: "ada", Value: "3", If: new("1")}} {
			if last, err = members[0].Propose(ctx, c); err != nil {
				return err
			}
		}
		fmt.Fprintln(w, "ada was", last.Previous.Value)

		status, err := stm.Query(ctx, members[0].Status)
		if err != nil {
			return err
		}
		leader := max(slices.IndexFunc(members, func(m member) bool { return m.Node().ID() == status.Leader }), 0)
		if err := members[leader].Close(ctx); err != nil {
			return err
		}
		fmt.Fprintln(w, "the leader is down")

		for _, name := range []string{"ada", "grace"} {
			e, err := members[(leader+1)%len(members)].get(ctx, name)
			if err != nil {
				return err
			}
			fmt.Fprintln(w, name, "is", e.Value)
		}
		return nil
	})
}
