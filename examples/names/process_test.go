//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
)

// release is a built program, and the directory in which its commands run.
type release struct {
	t         *testing.T
	ctx       context.Context
	dir, path string
}

// buildReleases builds this program, the next release and a faulty form of that in an outside module.
func buildReleases(ctx context.Context, t *testing.T) (first, next, faulty release) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	dir := t.TempDir()
	read := func(name string) string {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		return string(text)
	}
	program, addition := read("main.go"), read("release1_test.go")
	require.LessOrEqual(t, strings.Count(program, "\n"), 60)
	upgraded := strings.Replace(program, "app().Spec(names,", "nextApp().Spec(records, names,", 1)
	version := regexp.MustCompile(`(?m)^go .*`).FindString(read("../../go.mod"))
	for name, text := range map[string]string{
		"go.mod":        "module example.com/names\n\n" + version + "\n",
		"go.work":       fmt.Sprintf("%s\n\nuse .\nuse %q\n", version, root),
		"first/main.go": program,
		"next/main.go":  upgraded, "next/next.go": addition,
		"faulty/main.go": upgraded, "faulty/next.go": strings.Replace(addition, "r.Renewals++", "r.Owner = sign.PublicKey{}", 1),
	} {
		path := filepath.Join(dir, name)
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)))
	}
	build := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-o", "bin/", "./first", "./next", "./faulty")
	build.Dir = dir
	build.Env = append(build.Environ(), "GOPROXY=off", "GOWORK="+filepath.Join(dir, "go.work"))
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	built := func(name string) release { return release{t, ctx, dir, filepath.Join(dir, "bin", name)} }
	return built("first"), built("next"), built("faulty")
}

func (r release) command(format string, args ...any) *exec.Cmd {
	cmd := exec.CommandContext(r.ctx, r.path, strings.Fields(fmt.Sprintf(format, args...))...)
	cmd.Dir = r.dir
	return cmd
}

// run returns the output of a command that must succeed.
func (r release) run(format string, args ...any) string {
	r.t.Helper()
	out, err := r.command(format, args...).CombinedOutput()
	require.NoError(r.t, err, "%s", out)
	return string(out)
}

// fail returns the output of a command that must fail.
func (r release) fail(format string, args ...any) string {
	r.t.Helper()
	out, err := r.command(format, args...).CombinedOutput()
	require.Error(r.t, err, "%s", out)
	return string(out)
}

// process is a running node.
type process struct {
	release
	cmd   *exec.Cmd
	stdin io.Closer
	log   bytes.Buffer
	url   string
	flags string // that direct a command to this node
}

func (r release) start(network string, i int) *process {
	r.t.Helper()
	p := &process{release: r, cmd: r.command("node --home %s/node%d --until-stdin-closes --http 127.0.0.1:0", network, i)}
	p.cmd.Stderr = &p.log
	out, err := p.cmd.StdoutPipe()
	require.NoError(r.t, err)
	p.stdin, err = p.cmd.StdinPipe()
	require.NoError(r.t, errors.Join(err, p.cmd.Start()))
	r.t.Cleanup(func() { _ = errors.Join(p.cmd.Process.Kill(), p.cmd.Wait()) }) // it may have ended already
	var ready struct{ HTTP string }
	if json.NewDecoder(out).Decode(&ready) != nil {
		r.t.Fatalf("node %d has not started: %v: %s", i, p.cmd.Wait(), &p.log)
	}
	p.url, p.flags = ready.HTTP, fmt.Sprintf("--home %s --node %s", network, ready.HTTP)
	return p
}

func (p *process) stop() {
	p.t.Helper()
	require.NoError(p.t, errors.Join(p.stdin.Close(), p.cmd.Wait()), "%s", &p.log)
}

// send waits for a transaction that must succeed.
func (p *process) send(line string) (t api.Tx) {
	p.t.Helper()
	out := p.run("tx %s --wait --json %s", line, p.flags)
	require.NoError(p.t, json.Unmarshal([]byte(out), &t), out)
	return t
}

// reach waits for a height, and returns the one that the node has.
func (p *process) reach(height uint64) uint64 {
	p.t.Helper()
	client, err := api.NewClient(p.url)
	require.NoError(p.t, err)
	defer client.Close()
	for status, err := range client.Watch(p.ctx) {
		require.NoError(p.t, err)
		if status.Height >= height {
			return status.Height
		}
	}
	p.t.Fatalf("height %d is not reached", height)
	return 0
}

// scheduleUpgrade returns the height of the upgrade. On a busy machine the first one may pass too soon.
func (p *process) scheduleUpgrade() uint64 {
	for margin := uint64(10); ; margin *= 2 {
		height := p.reach(0) + margin
		out, err := p.command("tx upgrade --from node0 --height %d --wait %s", height, p.flags).CombinedOutput()
		if err == nil {
			return height
		}
		require.Contains(p.t, string(out), "want more than")
	}
}

func TestLifeCycle(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Minute) // a cold cache has to compile the testnet
	defer cancel()
	first, next, faulty := buildReleases(ctx, t)
	create := fmt.Sprintf("init --slot 100ms --epoch-slots 0 --p2p-port %d", testport.Reserve(t, 2))
	first.run("%s --nodes 2 --consensus tendermint --out old", create)
	a, b := first.start("old", 0), first.start("old", 1)
	a.send("stake --from node0 --weight 10")
	registered := a.send("register --from alice --name home --fee 3")
	require.Contains(t, a.fail("tx register --from bob --name home --wait %s", a.flags), "failed (refused): the name is taken")
	require.Contains(t, a.fail("query names/home --height %d --node %s", registered.Block.Height-1, a.url), "has no value")

	t.Log("upgrade: one node is ready in advance, and the other halts")
	a.stop()
	a = next.start("old", 0)
	a.release = first // clients sign for the version that the chain runs
	upgradeAt := a.scheduleUpgrade()
	a.release = next
	a.reach(upgradeAt + 1)
	require.Equal(t, upgradeAt-1, b.reach(upgradeAt-1))
	require.Contains(t, b.run("light --query @version %s", b.flags), fmt.Sprintf(`{"version":0,"upgrade_at":%d}`, upgradeAt))
	b.stop()
	require.Contains(t, b.log.String(), "needs version 1")

	t.Log("a faulty release on one node")
	b = faulty.start("old", 1)
	b.reach(upgradeAt + 1)
	renewed := a.send("register --from alice --name home").Block.Height
	require.Error(t, b.cmd.Wait())
	require.Contains(t, b.log.String(), "diverged")
	next.run("store rollback --home old/node1 --height %d", upgradeAt-1)
	b = next.start("old", 1)
	b.reach(renewed)
	require.Contains(t, b.run("light --query names/home %s", b.flags), `"Renewals":1}`)
	require.Contains(t, b.run("light --tx %s %s", registered.Hash, b.flags), `verified receipt: succeeded, registered ["home"]`)
	b.stop()

	t.Log("a faulty release on a quorum")
	a.stop()
	a = faulty.start("old", 0)
	lastGood := a.send("register --from alice --name home").Block.Height - 1
	require.Contains(t, next.fail("store export --home old/node0 --out state"), "stop the node first")
	a.stop()
	require.Contains(t, next.fail("store rollback --home old/node0 --height %d", lastGood), "export the state before it")
	next.run("store export --home old/node0 --height %d --out state", lastGood)
	next.run("%s --nodes 2 --consensus jolteon --out new --state state --keys-from old", create)
	a, b = next.start("new", 0), next.start("new", 1)
	again := a.send("register --from alice --name home")
	b.reach(again.Block.Height)
	require.Contains(t, b.run("validators --node %s", b.url), "weight 10")
	require.Contains(t, b.run("light --query names/home --height %d %s", again.Block.Height, b.flags), `"Renewals":2}`)
	a.stop()
	b.stop()

	t.Log("a faulty release whose blocks are not final")
	next.run("%s --nodes 1 --consensus leaderschedule --out forks --state state --keys-from old", create)
	a = faulty.start("forks", 0)
	lastGood = a.send("register --from alice --name home").Block.Height - 1
	a.stop()
	require.Contains(t, next.fail("node --home forks/node0 --http 127.0.0.1:0"), "accepted under other rules")
	next.run("store rollback --home forks/node0 --height %d", lastGood)
	a = next.start("forks", 0)
	a.send("register --from alice --name other") // after the renewal, which the node offers again
	require.Contains(t, a.run("query names/home --node %s", a.url), `"Renewals":2}`)
	a.stop()

	exported := filepath.Join(next.dir, "state")
	content, err := os.ReadFile(exported)
	require.NoError(t, errors.Join(err, os.WriteFile(exported, content[:max(len(content)-1, 0)], 0o644)))
	require.Contains(t, next.fail("init --out damaged --state state"), "invalid snapshot chunk")
}
