package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"golang.org/x/sync/errgroup"
)

const (
	validators   = 4
	portsPerNode = 10
	runTimeMax   = 5 * time.Minute
)

func nodePath(dir string, i int, file string) string {
	return filepath.Join(dir, fmt.Sprint("node", i), file)
}

// measure runs the load on a copy of the template, and then stops all processes.
func (o options) measure(ctx context.Context, dir string, s setting, txs [][][]byte) (r result, _ error) {
	network := filepath.Join(dir, "run")
	defer os.RemoveAll(network)
	if err := os.CopyFS(network, os.DirFS(filepath.Join(dir, "template"))); err != nil {
		return r, err
	}
	commands, err := o.commands(network, s)
	if err != nil {
		return r, err
	}
	ctx, stop := context.WithTimeout(ctx, runTimeMax)
	defer stop()
	tasks, ctx := errgroup.WithContext(ctx)
	cpu := make([]time.Duration, len(commands))
	for i, args := range commands {
		tasks.Go(func() error {
			var output bytes.Buffer
			process := exec.CommandContext(ctx, args[0], args[1:]...)
			process.Stdout, process.Stderr = &output, &output
			err := process.Run()
			if ctx.Err() == nil || process.ProcessState == nil {
				return fmt.Errorf("%q has ended: %v\n%s", args, err, output.Bytes()[max(0, output.Len()-2000):])
			}
			cpu[i] = process.ProcessState.UserTime() + process.ProcessState.SystemTime()
			return nil
		})
	}
	tasks.Go(func() (err error) {
		defer stop()
		r, err = o.load(ctx, tasks, txs)
		return err
	})
	err = tasks.Wait()
	for _, used := range cpu {
		r.cpu += used
	}
	return r, err
}

// commands configures the nodes, and returns the arguments of their processes.
func (o options) commands(network string, s setting) (all [][]string, _ error) {
	var peers []string
	for i := range validators {
		home, socket := nodePath(network, i, ""), "unix://"+nodePath(network, i, "abci")
		app := []string{
			o.app, "start", "--home", home, "--log_level=error", "--api.enable=false", "--grpc.enable=false", "--state-sync.snapshot-interval=0",
		}
		if !s.comet {
			all = append(all, append(app, "--with-comet=false", "--address", socket),
				[]string{o.node, "start", "--home", home, "--app", socket, "--interval", s.pause, "--timeout=3s"})
			continue
		}
		key, err := p2p.LoadNodeKey(nodePath(network, i, "config/node_key.json"))
		if err != nil {
			return nil, err
		}
		peers, all = append(peers, fmt.Sprintf("%s@127.0.0.1:%d", key.ID(), o.port+portsPerNode*i)), append(all, app)
	}
	for i := range peers {
		if err := tuneComet(nodePath(network, i, "config/config.toml"), s, peers); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func tuneComet(path string, s setting, peers []string) error {
	config, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for key, value := range map[string]string{
		"timeout_commit": s.pause, "skip_timeout_commit": fmt.Sprint(s.pause == "0s"),
		"peer_gossip_sleep_duration": s.gossip, "flush_throttle_timeout": s.flush,
		"timeout_broadcast_tx_commit": "60s", // also the time limit of every other answer
		"send_rate":                   "100000000", "recv_rate": "100000000", "max_packet_msg_payload_size": "16384",
		"persistent_peers": strings.Join(peers, ","), "pex": "false", "allow_duplicate_ip": "true", "addr_book_strict": "false", "pprof_laddr": "",
	} {
		line := regexp.MustCompile(`(?m)^` + key + ` = .*$`)
		if !line.Match(config) {
			return fmt.Errorf("%s has no key %s", path, key)
		}
		config = line.ReplaceAllLiteral(config, fmt.Appendf(nil, "%s = %q", key, value))
	}
	return os.WriteFile(path, config, 0o600)
}
