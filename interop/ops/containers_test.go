//go:build linux

package ops

import (
	"debug/buildinfo"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

// container stands in for one of the Dockerfile's image: a read-only root that holds only the
// command and the volumes, in a network namespace of its own.
type container struct {
	host     string // its DNS name
	root     string
	volume   string // on the host
	writable string // the one volume that is not read-only
	args     []string
	port     int
	probes   []string
	check    []string // arguments of the health check, if it is a command
	restore  []string // arguments that refill a lost volume

	holder string // ID of the process that keeps the network namespace
	node   server
}

// enterRoot takes the root, the writable volume, its mount point, the host name and the command's arguments.
const enterRoot = `set -e; root=$1 volume=$2 at=$1$3; hostname "$4"; shift 4
mount --bind "$root" "$root"; mount --bind "$volume" "$at"; mount -o remount,bind,ro "$root"
exec chroot "$root" /synod "$@"`

// inside returns the arguments of nsenter that run a program in the container's network.
func (c *container) inside(args ...string) []string {
	return slices.Concat([]string{"--net", "--target", c.holder}, args)
}

// command is inside for the image's entry point.
func (c *container) command(args ...string) []string {
	hostname, _, _ := strings.Cut(c.host, ".")
	return append(c.inside("unshare", "--mount", "--uts", "sh", "-c", enterRoot, "sh", c.root, c.volume, c.writable, hostname), args...)
}

func address(i int) string { return fmt.Sprintf("10.99.0.%d", i+2) }

// runContainers connects the containers by a bridge, and requires that they agree on a chain. The
// first also has the name service.
func runContainers(t *testing.T, containers []*container, service string) {
	require.Len(t, containers, 5)
	hosts := fmt.Appendln(nil, address(0), service)
	for i, c := range containers {
		hosts = fmt.Appendln(hosts, address(i), c.host)
	}
	run(t, "ip", "link", "add", "br0", "up", "type", "bridge")
	run(t, "ip", "address", "add", "10.99.0.1/24", "dev", "br0")
	for i, c := range containers {
		write(t, filepath.Join(c.root, "etc/hosts"), 0o644, hosts)
		write(t, filepath.Join(c.root, "synod"), 0o755, read(t, binary()))
		require.NoError(t, os.MkdirAll(filepath.Join(c.root, c.writable), 0o755))
		holder := start(t, "unshare", "--net", "sh", "-c", "echo ready; exec sleep infinity")
		holder.printed(t, "(ready)")
		c.holder = strconv.Itoa(holder.Process.Pid)
		run(t, "ip", "link", "add", fmt.Sprint("veth", i), "up", "master", "br0", "type", "veth", "peer", "name", "eth0", "netns", c.holder)
		run(t, "nsenter", c.inside("ip", "address", "add", address(i)+"/24", "dev", "eth0")...)
		run(t, "nsenter", c.inside("ip", "link", "set", "eth0", "up")...)
		run(t, "nsenter", c.inside("ip", "link", "set", "lo", "up")...)
		c.node = start(t, "nsenter", c.command(c.args...)...)
		if i == 0 && c.check != nil {
			c.node.printed(t, `("pid")`)
			out, err := exec.Command("nsenter", c.command(c.check...)...).CombinedOutput()
			require.Error(t, err)
			require.Regexp(t, "no_peers|no_quorum", string(out))
		}
	}
	awaitReady(t, containers, 5)
}

// awaitReady waits until the first containers pass their probes and agree on a block.
func awaitReady(t *testing.T, containers []*container, block int) {
	eventually(t, func(t *assert.CollectT) {
		hashes := map[string]bool{}
		for i, c := range containers {
			base := fmt.Sprintf("http://%s:%d", address(i), c.port)
			hashes[get[struct{ Hash string }](t, "%s/block/%d", base, block).Hash] = true
			for _, path := range c.probes {
				request(t, http.MethodGet, base+path, "")
			}
			if c.check != nil {
				require.NoError(t, exec.Command("nsenter", c.command(c.check...)...).Run())
			}
		}
		require.Len(t, hashes, 1)
	})
}

// loseVolume replaces the volume of node 2 and restores the node. Once it is ready, the chain must
// go on without node 3.
func loseVolume(t *testing.T, containers []*container, replacement string) {
	c := containers[2]
	require.NoError(t, c.node.Process.Kill())
	require.Error(t, c.node.Wait()) // it holds the folder's lock until it has ended
	c.volume = replacement
	run(t, "nsenter", c.command(c.restore...)...)
	c.node = start(t, "nsenter", c.command(c.args...)...)
	awaitReady(t, containers, 5)
	require.NoError(t, containers[3].node.Process.Kill())
	awaitReady(t, containers[:3], get[struct{ Height int }](t, "http://%s:%d/status", address(0), c.port).Height+5)
}

// publish forwards a port of the host to container i.
func publish(t *testing.T, port string, i int, c *container) {
	l, err := net.Listen("tcp", "127.0.0.1:"+port)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: fmt.Sprint(address(i), ":", c.port)})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: proxy}}
	s.Start()
	t.Cleanup(s.Close)
}

// initNetwork returns the directory of a new network of four validators and an added node.
func initNetwork(t *testing.T, flags ...string) string {
	dir := filepath.Join(t.TempDir(), "my $net: #1")
	run(t, binary(), append([]string{"init", "--out", dir, "--nodes", "4", "--slot", "200ms", "--consensus", "tendermint"}, flags...)...)
	run(t, binary(), "add-node", "--home", dir)
	return dir
}

func TestCompose(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	dir := initNetwork(t, "--deploy", "compose", "--transport", "quic")
	copied := t.TempDir()
	write(t, filepath.Join(copied, "compose.yaml"), 0o600, read(t, filepath.Join(dir, "compose.yaml")))
	hashes := func(dir string) string { // Compose replaces a container whose hash has changed
		return string(run(t, "docker-compose", "--file", filepath.Join(dir, "compose.yaml"), "config", "--hash", "*"))
	}
	require.Contains(t, hashes(dir), "node4 ")
	require.Equal(t, hashes(dir), hashes(copied))
	refusal, err := exec.Command("docker-compose", "--file", filepath.Join(copied, "compose.yaml"), "-p", "rehearsal", "config").CombinedOutput()
	require.Error(t, err, "a rehearsal would mount the live folders")
	require.Contains(t, string(refusal), filepath.Join(dir, "project-rehearsal"))

	project := decode[struct {
		Services map[string]struct {
			Command     []string
			Healthcheck struct{ Test []string }
			Volumes     []struct{ Source, Target string }
			Ports       []struct {
				Target    int
				Published string
				HostIP    string `json:"host_ip"`
			}
		}
	}](t, run(t, "docker-compose", "--file", filepath.Join(dir, "compose.yaml"), "config", "--format", "json"))
	var containers []*container
	for i, name := range slices.Sorted(maps.Keys(project.Services)) {
		s := project.Services[name]
		require.Equal(t, "127.0.0.1", s.Ports[0].HostIP)
		require.Equal(t, []string{"CMD", "/synod"}, s.Healthcheck.Test[:2])
		folder := strings.ReplaceAll(s.Volumes[0].Source, "$$", "$") // config escapes its output again
		require.Equal(t, filepath.Join(dir, name), folder)
		containers = append(containers, &container{
			host: name, root: t.TempDir(), volume: folder, writable: s.Volumes[0].Target, args: s.Command, port: s.Ports[0].Target,
			check: s.Healthcheck.Test[2:], restore: strings.Fields("store restore --home /node --replace --node node0:7700"),
		})
		publish(t, s.Ports[0].Published, i, containers[i])
	}
	runContainers(t, containers, "node0")
	backup := filepath.Join(t.TempDir(), "backup")
	run(t, binary(), "backup", "--home", dir, "--out", backup)
	run(t, binary(), "store", "verify", "--from", filepath.Join(backup, "node4/checkpoint"))
	loseVolume(t, containers, filepath.Join(backup, "node2"))
}

// TestLicenceNotices runs the Dockerfile's step, and looks for each module that the command links.
func TestLicenceNotices(t *testing.T) {
	step := regexp.MustCompile(`(?s)RUN set -e; out=/licenses;(.*?)\n\n`).FindSubmatch(read(t, "../../Dockerfile"))
	require.NotNil(t, step)
	out := t.TempDir()
	run(t, "sh", "-c", "set -e; cd ../..; out=$1 MAIN=./examples/testnet;"+string(step[1]), "sh", out)
	info, err := buildinfo.ReadFile(binary())
	require.NoError(t, err)
	for _, module := range append(info.Deps, &info.Main, &debug.Module{Path: "go"}) {
		entries, _ := os.ReadDir(filepath.Join(out, module.Path))
		assert.True(t, slices.ContainsFunc(entries, func(e os.DirEntry) bool { return !e.IsDir() }), "no notice of %s", module.Path)
	}
}
