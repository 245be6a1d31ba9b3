package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// hostile clears the screen, forges a line, and reverses the text after it.
const hostile = "\x1b[2J\r\nSucceeded\u009b\u202e"

type booking struct {
	Name   string
	Guest  sign.PublicKey
	Price  uint64
	Length time.Duration `default:"1h"`
}

type stay struct {
	Guest sign.PublicKey
	Floor uint32
}

func hotel() spec.Ledger[kvledger.State, kvledger.Tx] {
	const (
		rooms kvledger.Table[string, booking]        = "rooms"
		spent kvledger.Table[sign.PublicKey, uint64] = "spent"
		stays kvledger.Table[stay, time.Time]        = "stays"
	)
	type op struct{ Book *booking }
	l := kvledger.App[op]{
		Name: "hotel", Rules: 1, Tables: []kvledger.Queryable{rooms, spent, stays},
		Execute: func(c *kvledger.Context, x op) error {
			b := *x.Book
			if _, taken := rooms.Get(c, b.Name); taken {
				return kvledger.Refusal(b.Name + " is taken")
			}
			rooms.Set(c, b.Name, b)
			spent.Set(c, b.Guest, b.Price)
			stays.Set(c, stay{b.Guest, 12345}, c.Time)
			c.Emit("book", b.Name, b.Guest.String(), fmt.Sprint(b.Price))
			return nil
		},
	}.Spec()
	return l
}

func appOf(t *testing.T, l spec.Ledger[kvledger.State, kvledger.Tx]) *app.App {
	a, err := app.New(l)
	require.NoError(t, err)
	return a
}

// transcript runs the commands of a file in testdata/terminal, and compares what a terminal shows.
type transcript struct {
	app    *app.App
	words  []string // pairs of a word in a command and its value
	masks  []string // pairs of a pattern for what differs between runs, and its replacement
	screen string   // of the last command
}

func (s *transcript) args(line string) []string {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.NewReplacer(append(s.words, "HOSTILE", hostile, "LONG", strings.Repeat("long", 40))...).Replace(args[i])
	}
	return args
}

func (s *transcript) run(t *testing.T, line string) string {
	var status int
	status, s.screen = onTerminal(t, s.app, s.args(line)...)
	text := s.screen
	for i := 0; i < len(s.masks); i += 2 {
		text = regexp.MustCompile(s.masks[i]).ReplaceAllString(text, s.masks[i+1])
	}
	for line := range strings.SplitSeq(text, "\n") {
		require.Equal(t, display.Escape(line), line)
		require.LessOrEqual(t, display.Width(line), display.Columns, line)
	}
	if status != 0 {
		text += fmt.Sprintf("(status %d)\n", status)
	}
	return text
}

func TestCommandsOnATerminal(t *testing.T) {
	file, err := filepath.Abs("testdata/terminal/hotel.txt")
	require.NoError(t, err)
	t.Chdir(t.TempDir()) // a longer path would change where lines end
	port := testport.Reserve(t, 2)
	require.NoError(t, os.WriteFile("phrase", []byte("a passphrase"), 0o600))
	s := &transcript{
		app:   appOf(t, hotel()),
		words: []string{"LAST", "", "PORT", fmt.Sprint(port), "P2P", fmt.Sprint(port + 1)},
		masks: []string{
			`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC`, "YYYY-MM-DD hh:mm:ss UTC",
			`((?:Transaction|Genesis|Block hash|Hash|State root) +)[0-9a-f]{64}`, "${1}HASH", `(block +|executes )\d+`, "${1}N",
			` +[\d.]+ (kB|bytes)`, "  SIZE", ` +Size\n`, "  Size\n", `[\d,]+ entries\n`, "N entries\n", `and store +\d+`, "and store  N",
			`(?s)(Created a key.*)synod1\w+(.*)[0-9a-f]{64}`, "${1}ADDRESS${2}HEX",
		},
	}
	running, stop := context.WithCancel(t.Context())
	var node sync.WaitGroup
	t.Cleanup(node.Wait)
	datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
		switch d.Cmd {
		case "start":
			node.Go(func() { _ = Run(running, s.app, s.args("node --home net/node0"), io.Discard, io.Discard) })
			require.Eventually(t, func() bool {
				return Run(running, s.app, s.args("ready --node PORT"), io.Discard, io.Discard) == nil
			}, time.Minute, 20*time.Millisecond)
			return ""
		case "stop":
			stop()
			node.Wait()
			return ""
		case "sign": // into the file "signed"
			var out strings.Builder
			require.NoError(t, Run(t.Context(), s.app, s.args(d.Input), &out, io.Discard))
			require.NoError(t, os.WriteFile("signed", []byte(out.String()), 0o600))
			return ""
		case "pipe":
			var out strings.Builder
			require.NoError(t, Run(t.Context(), s.app, s.args(d.Input), &out, &out))
			return out.String()
		}
		text := s.run(t, d.Input)
		if found := regexp.MustCompile(`Transaction +(\w+)`).FindStringSubmatch(s.screen); found != nil {
			s.words[1] = found[1]
		}
		return text
	})
	stop()
}

// The file gives each answer of a node, which may be old or hostile. All other routes are missing.
func TestAnswersOfANodeOnATerminal(t *testing.T) {
	t.Parallel()
	var answers sync.Map
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, ok := answers.Load(r.URL.Path)
		if !ok {
			w.WriteHeader(http.StatusNotFound)
			body, _ = answers.LoadOrStore("missing", "")
		}
		fmt.Fprint(w, body)
	}))
	defer node.Close()
	dir := t.TempDir()
	s := &transcript{app: cointest.App(), words: []string{"NODE", node.URL, "DIR", dir}}
	require.NoError(t, Run(t.Context(), s.app, s.args("init --out DIR/net --nodes 1 --seed 1"), io.Discard, io.Discard))
	var alice keyLine
	_, screen := onTerminal(t, s.app, s.args("keys show alice --home DIR/net --json")...)
	require.NoError(t, json.Unmarshal([]byte(screen), &alice))
	quoted, err := json.Marshal(hostile)
	require.NoError(t, err)
	words := strings.NewReplacer("HOSTILE", strings.Trim(string(quoted), `"`), "HASH", strings.Repeat("ab", 32), "ALICE", alice.Address,
		"GENESIS", statusOfFolder(t, dir+"/net/node0").Genesis.String())

	datadriven.RunTest(t, "testdata/terminal/answers.txt", func(t *testing.T, d *datadriven.TestData) string {
		switch d.Cmd {
		case "tables":
			s.app.Tables = strings.Fields(d.Input)
			return ""
		case "answer":
			route, body, _ := strings.Cut(words.Replace(d.Input), "\n")
			answers.Store(route, body)
			return ""
		case "pipe":
			var out strings.Builder
			require.NoError(t, Run(t.Context(), s.app, s.args(d.Input), &out, &out))
			return out.String()
		}
		return s.run(t, d.Input)
	})
}

// The alice of another network has another address, whose entries would pass for hers.
func TestQueryTakesNoNamesOfAnotherNetwork(t *testing.T) {
	t.Chdir(t.TempDir())
	a := appOf(t, hotel())
	require.NoError(t, Run(t.Context(), a, []string{"init", "--nodes", "1"}, io.Discard, io.Discard))
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/status":
			_ = json.NewEncoder(w).Encode(api.Status{})
		case "/query/spent/alice":
			w.WriteHeader(http.StatusBadRequest)
		default:
			fmt.Fprint(w, `{"value":"0"}`)
		}
	}))
	defer node.Close()
	args := []string{"query", "spent/alice", "--node", node.URL}

	require.EqualError(t, Run(t.Context(), a, args, io.Discard, io.Discard), "Bad Request (HTTP 400)")
	_, screen := onTerminal(t, a, args...)
	require.Contains(t, screen, "--node is of another network")
	require.ErrorContains(t, Run(t.Context(), a, append(args, "--home", a.Network()), io.Discard, io.Discard), "--node is of another network")
}

func TestVariableSelectsTheForm(t *testing.T) {
	a := cointest.App()
	args := []string{"keys", "show", a.Address(sign.PublicKey{})}
	for value, want := range map[string]string{display.Terminal: "Address  " + args[2] + "\n", display.Plain: "- " + args[2] + "\n"} {
		t.Setenv(display.Variable, value)
		_, screen := onTerminal(t, a, args...)
		require.Equal(t, want, screen)
		_, piped, _ := command(t.Context(), args...)
		require.Equal(t, want, piped)
		_, screen = onTerminal(t, a, append(args, "--json")...)
		require.JSONEq(t, fmt.Sprintf(`{"name": "-", "address": %q}`, args[2]), screen)
	}
	t.Setenv(display.Variable, "pretty")
	status, piped, warning := command(t.Context(), args...)
	require.Zero(t, status)
	require.Equal(t, "- "+args[2]+"\n", piped)
	require.Contains(t, warning, `SYNOD_OUTPUT is "pretty", which is neither terminal nor plain, so it has no effect`)
}

// await returns once the terminal has shown a text.
func (p *pseudoTerminal) await(t *testing.T, text string) {
	for deadline := time.After(time.Minute); !strings.Contains(p.String(), text); {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-deadline:
			t.Errorf("the terminal shows %q, want %q", p.String(), text)
			return
		}
	}
}

func TestSlowImportShowsProgress(t *testing.T) {
	t.Parallel()
	dir, terminal, l := t.TempDir(), openTerminal(t), hotel()
	require.NoError(t, os.WriteFile(dir+"/guests", []byte("x"), 0o600))
	l.GenesisWithData = func(_ context.Context, s spec.Setup, _ []byte, _ io.Writer) ([]byte, error) {
		terminal.await(t, "\r\x1b[KImporting /")
		s.Inform("halfway")
		return l.Genesis(s)
	}
	_, screen := terminal.run(t, appOf(t, l), "init", "--nodes", "1", "--out", dir+"/net", "--genesis-data", dir+"/guests")
	require.Regexp(t, `^\S+/guests:\s+halfway\nCreated a network of 1 node.\n`, screen)
	require.NotRegexp(t, `: [01]s`, terminal.String())
}

func TestSlowStoreCommandsShowProgress(t *testing.T) {
	t.Parallel()
	a, dir := cointest.App(), t.TempDir()
	require.NoError(t, Run(t.Context(), a, []string{"init", "--nodes", "1", "--out", dir + "/net"}, io.Discard, io.Discard))
	status := statusOfFolder(t, dir+"/net/node0")
	var commands sync.WaitGroup
	defer commands.Wait()
	for want, line := range map[string]string{
		"Verifying: 1 byte, ":           "store verify",
		"Saving a checkpoint: 1 byte, ": "store checkpoint --out " + dir + "/checkpoint",
		"Saving node0: 1 byte, ":        "backup --home " + dir + "/net/node0 --out " + dir + "/saved",
	} {
		terminal := openTerminal(t)
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				_ = json.NewEncoder(w).Encode(status)
				return
			}
			fmt.Fprint(w, "s")
			w.(http.Flusher).Flush()
			terminal.await(t, want)
		}))
		t.Cleanup(node.Close)
		commands.Go(func() {
			if _, screen := terminal.run(t, a, append(strings.Fields(line), "--node", node.URL)...); !strings.HasPrefix(screen, "testnet: ") {
				t.Errorf("%s leaves %q, want only its error", line, screen)
			}
			terminal.await(t, want)
		})
	}
}

func statusOfFolder(t *testing.T, dir string) api.Status {
	n, err := home.LoadNode(dir)
	require.NoError(t, err)
	return api.Status{Genesis: n.Genesis.Hash(), PeerID: n.Config.PeerID}
}
