package healing

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/internal/testport"
)

// buildTestnet returns the binary that SYNOD_TESTNET names, or builds one.
func buildTestnet(t *testing.T) string {
	given := os.Getenv("SYNOD_TESTNET")
	binary := cmp.Or(given, filepath.Join(t.TempDir(), "testnet"))
	if given == "" {
		out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "github.com/synodkit/synod/examples/testnet").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	return binary
}

// processes is a network on loopback that is run by the commands of the operations guide.
type processes struct {
	t           *testing.T
	binary, dir string
	httpPort    int
	running     map[int]*exec.Cmd
}

func newProcesses(t *testing.T, binary string, e catalog.Entry) *processes {
	fullNode := validatorsOf(e)
	port := testport.Reserve(t, 2*(fullNode+1))
	p := &processes{t, binary, t.TempDir(), port + fullNode + 1, map[int]*exec.Cmd{}}
	t.Cleanup(func() {
		for i := range p.running {
			p.kill(i)
		}
		for i := 0; t.Failed() && i <= fullNode; i++ {
			t.Logf("node %d: %s", i, p.log(i)[max(0, len(p.log(i))-2000):])
		}
	})
	p.run(append(strings.Fields(fmt.Sprintf(
		"init --nodes %d --full-nodes 1 --consensus %s --slot 250ms --epoch-slots 1000 --retain 10 --snapshot-every 8 --depth %d --p2p-port %d --http-port %d",
		fullNode, e.Name, 2*depthOf(e), port, p.httpPort)), "--out", filepath.Dir(p.home(0)))...)
	return p
}

func (p *processes) home(i int) string { return filepath.Join(p.dir, "net", fmt.Sprint("node", i)) }
func (p *processes) url(i int) string  { return "http://" + testport.Address(p.httpPort+i) }

func (p *processes) log(i int) string {
	text, _ := os.ReadFile(p.home(i) + ".log") // empty before the first start
	return string(text)
}

func (p *processes) run(args ...string) {
	out, err := exec.CommandContext(p.t.Context(), p.binary, args...).CombinedOutput()
	require.NoError(p.t, err, "%v: %s", args, out)
}

// spawn runs a command as node i. Its standard input stays open until the test process ends.
func (p *processes) spawn(i int, args ...string) io.Writer {
	log, err := os.OpenFile(p.home(i)+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(p.t, err)
	defer log.Close()
	cmd := exec.Command(p.binary, append(args, "--home", p.home(i))...)
	cmd.Stderr = log
	stdin, err := cmd.StdinPipe()
	require.NoError(p.t, cmp.Or(err, cmd.Start()))
	p.running[i] = cmd
	return stdin
}

func (p *processes) start(who ...int) {
	for _, i := range who {
		p.spawn(i, "node", "--until-stdin-closes")
	}
}

func (p *processes) kill(who ...int) {
	for _, i := range who {
		_, _ = p.running[i].Process.Kill(), p.running[i].Wait() // it ends by the signal
		delete(p.running, i)
	}
}

// killWhileSyncing may miss a short state sync, and then kills the node at its first new block.
func (p *processes) killWhileSyncing(i int) {
	pruned := p.status(0).Oldest
	p.start(i)
	p.await("state sync", func() bool {
		return strings.Contains(string(p.get(i, "/ready")), "the state after") || p.status(i).Height >= pruned
	})
	p.kill(i)
}

func (p *processes) wipe(i int) { require.NoError(p.t, os.RemoveAll(filepath.Join(p.home(i), "db"))) }

func (p *processes) backUp(i int) {
	p.run("backup", "--home", p.home(i), "--out", filepath.Join(p.dir, "backup"))
}

// restore first kills an attempt that has read half of a checkpoint from a pipe.
func (p *processes) restore(i int, all bool) {
	file := filepath.Join(p.dir, "backup", "checkpoint")
	source := []string{"--from", file, "--unsafe-allow-old", "--era", "1"}
	if !all {
		file, source = filepath.Join(p.dir, "checkpoint"), []string{"--node", p.url(0), "--timeout", "3m"}
		p.run("store", "checkpoint", "--node", p.url(0), "--out", file)
	}
	raw, err := os.ReadFile(file)
	require.NoError(p.t, err)
	_, err = p.spawn(i, "store", "restore", "--from", "/dev/stdin").Write(raw[:len(raw)/2])
	require.NoError(p.t, err)
	p.await("the restore to begin", func() bool { _, err := os.Stat(filepath.Join(p.home(i), "restore.json")); return err == nil })
	p.kill(i)
	p.run(append([]string{"store", "restore", "--home", p.home(i), "--clock-skew", "100ms"}, source...)...)
}

// get returns nothing if the node does not answer.
func (p *processes) get(i int, path string) []byte {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 30 * time.Second}
	answer, err := client.Get(p.url(i) + path)
	if err != nil {
		return nil
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	return body
}

func (p *processes) status(i int) (s status) {
	var consensus struct{ Voting bool }
	if json.Unmarshal(p.get(i, "/status"), &s) == nil && json.Unmarshal(p.get(i, "/consensus"), &consensus) == nil {
		s.voting = consensus.Voting
	}
	return s
}

func (p *processes) await(what string, holds func() bool) {
	for due := time.Now().Add(3 * time.Minute); !holds(); <-time.After(100 * time.Millisecond) {
		require.True(p.t, time.Now().Before(due), "waited in vain for %s", what)
	}
}

func (p *processes) check(who ...int) {
	p.await("one final block", func() bool {
		path, hashes := fmt.Sprint("/chain?limit=1&from=", p.status(who[0]).Final), map[string]bool{}
		for _, i := range who {
			var page struct{ Blocks []struct{ Hash string } }
			if json.Unmarshal(p.get(i, path), &page) != nil || len(page.Blocks) == 0 {
				return false
			}
			hashes[page.Blocks[0].Hash] = true
		}
		return len(hashes) == 1
	})
	for _, i := range who {
		require.NotContains(p.t, p.log(i), "equivocated")
	}
}
