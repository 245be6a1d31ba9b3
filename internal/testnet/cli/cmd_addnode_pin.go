package cli

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
)

// needsPin reports whether the chain is older than a new node's trust period.
func needsPin(ctx context.Context, a *app.App, n home.Node) (bool, error) {
	period, err := a.TrustPeriod(ctx, n.Genesis, n.Config.Consensus, n.Config.TrustPeriod)
	return period > 0 && env.Since(ctx, n.Genesis.Start) > period, err
}

// trustedURL returns the pin of a new node: the URL of a running node in dir, or else the configured one
// of the first. A block's hash would be too old for a snapshot within minutes.
func trustedURL(dir string, added home.Node) string {
	folders, _ := home.NodeDirs(dir) // AddNode has read them
	for _, path := range folders {
		if at := runningAt(path); at.URL != "" {
			return at.URL
		}
	}
	for _, path := range folders {
		c, _ := home.ReadConfig(path)
		if _, port := c.Ports(); port != 0 && c.Name != added.Config.Name {
			return "http://" + c.HTTP
		}
	}
	return "<URL of a node that you trust>"
}

// trustedURL returns the pin of a new container, which is the first of the others. All have one HTTP port.
// It avoids the common service of Kubernetes, which has no node while the network is not ready.
func (d *deployment) trustedURL(added home.Node) string {
	_, port := added.Config.Ports()
	first := slices.Min(slices.Collect(maps.Keys(d.ports)))
	return fmt.Sprint("http://", net.JoinHostPort(d.host(first), strconv.Itoa(port)))
}
