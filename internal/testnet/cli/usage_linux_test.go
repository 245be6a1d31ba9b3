package cli

import (
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

// allCommands returns a program's commands, each with its flags and those that it inherits.
func allCommands(a *app.App) []*cobra.Command {
	all := []*cobra.Command{(&program{app: a}).newCommand()}
	all[0].InitDefaultCompletionCmd()
	for i := 0; i < len(all); i++ {
		all[i].Flags().AddFlagSet(all[i].InheritedFlags())
		all = append(all, all[i].Commands()...)
	}
	return all
}

func pathOf(cmd *cobra.Command) []string { return strings.Fields(cmd.CommandPath())[1:] }

func TestHelpFitsTheTerminal(t *testing.T) {
	t.Parallel()
	a := cointest.App()
	withoutBreaks := strings.NewReplacer(" \\\n", "", "\n", "", " ", "", "\t", "")
	for _, cmd := range allCommands(a) {
		args := append(pathOf(cmd), "--help")
		var piped strings.Builder
		require.NoError(t, Run(t.Context(), a, args, &piped, &piped))
		require.Contains(t, piped.String(), strings.TrimSpace(cmd.Long), "a pipe gets the text as it is")
		for _, columns := range []int{72, 80} {
			_, screen := openTerminalOf(t, columns).run(t, a, args...)
			require.Equal(t, withoutBreaks.Replace(piped.String()), withoutBreaks.Replace(screen))
			for line := range strings.SplitSeq(screen, "\n") {
				require.LessOrEqual(t, display.Width(line), columns, line)
			}
		}
	}
}

func TestTypoGetsTheNearestCommand(t *testing.T) {
	t.Parallel()
	a := appOf(t, hotel())
	for line, want := range map[string]string{
		"stauts":                   `hotel: unknown command "stauts" (did you mean status?)`,
		"stauts --node 1":          `hotel: unknown command "stauts" (did you mean status?)`,
		"st":                       `(did you mean status or store?)`,
		"tz":                       `(did you mean tx?)`,
		"keys lsit":                `"lsit" for hotel keys (did you mean list?)`,
		"tx boko --from alice":     `"boko" for hotel tx (did you mean book?)`,
		"tx sign bok --from alice": `"bok" for hotel tx sign (did you mean book?)`,
		"tx fly --to bob":          `"fly" for hotel tx (there are: book, show, sign, submit)`,
		"tx book --colour red":     `unknown flag: --colour`,
	} {
		status, screen := onTerminal(t, a, strings.Fields(line)...)
		require.Equal(t, 1, status, line)
		require.Contains(t, screen, want)
	}
	for _, line := range []string{"help store verfy", "store verfy --help"} {
		status, screen := onTerminal(t, a, strings.Fields(line)...)
		require.Zero(t, status, line)
		require.Contains(t, screen, `warning: unknown command "verfy" for hotel store (did you mean verify?)`)
	}
	for _, line := range []string{"help store verify", "--help status", "store -h verify"} {
		_, screen := onTerminal(t, a, strings.Fields(line)...)
		require.NotContains(t, screen, "unknown command", line)
	}
}

// goNames matches the functions, types and packages that Go's own errors name.
const goNames = `strconv|\b[a-z]+\.[A-Z]\w+|Parse[A-Z]|Unmarshal|Go (struct|value)|\s(time|json): |encoding/|math/|\bu?int\d+|\[\]\w`

// noValue is no number, duration, list, address or path, so a command can neither dial it nor create it.
const noValue = "1.5 \"z\x00"

func TestBadValueNamesNothingOfGo(t *testing.T) {
	t.Chdir(t.TempDir())
	a := cointest.App()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `"no node"`) }))
	defer node.Close()
	port := testport.Reserve(t, 2)
	good := map[string]string{
		"node": node.URL, "home": "net/node0", "out": "out", "nodes": "1", "http-port": fmt.Sprint(port), "p2p-port": fmt.Sprint(port + 1),
	}
	mustRun(t, "init", "--out", "net", "--nodes", "1", "--http-port", good["http-port"], "--p2p-port", good["p2p-port"])
	check := func(args ...string) error {
		err := Run(t.Context(), a, args, io.Discard, io.Discard)
		if err != nil {
			assert.NotRegexp(t, goNames, err.Error(), "%q", args)
		}
		return err
	}

	for _, cmd := range allCommands(a) {
		args := pathOf(cmd)
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if value, ok := good[f.Name]; ok {
				args = append(args, "--"+f.Name+"="+value)
			} else if f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
				args = append(args, "--"+f.Name+"=1")
			}
		})
		_ = check(append(args, noValue)...)
		serves := slices.Contains([]string{a.Name, "up", "scenario", "compare", "node", "signer", "dashboard"}, cmd.Name())
		if !cmd.HasSubCommands() && cmd.ValidateArgs([]string{"nobody"}) == nil {
			args = append(args, "nobody")
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			isText := f.Value.Type() == "string" || f.Value.Type() == "stringArray"
			if !isText {
				assert.Error(t, check(append(args, "--"+f.Name+"="+noValue, "--help")...), f.Name)
				_ = check(append(args, "--"+f.Name+"=-99999999999999999999", "--help")...) // a list of names takes it
			} else if !serves { // it would run on with a text that it accepts
				_ = check(append(args, "--"+f.Name+"="+noValue)...)
			}
		})
	}
	for _, flag := range []string{"listen", "http", "peer", "announce", "also-listen", "private-peer", "join-block", "faults", "consensus"} {
		require.Error(t, check("node", "--home", "net/node0", "--"+flag, noValue), flag)
	}
	require.Error(t, check("node", "--home", "net/node0", "--faults", "[]"))
	require.Error(t, check("node", "--home", "net/node0", "--join-block", strings.Repeat("z", 64)))
	require.Error(t, check("tx", "submit", `{"tx": 1}`, "--node", node.URL))
	require.ErrorContains(t, check("chain", "--from", "1.5"), `"--from" flag: want a whole number of 0 to 18446744073709551615`)
}

func TestBadArgumentOfAnActionNamesNothingOfGo(t *testing.T) {
	t.Parallel()
	type arguments struct {
		Stays []stay
		Floor int8      `default:"1"`
		When  time.Time `default:"2030-01-31T12:00:00Z"`
		Large *big.Int  `default:"1"`
		Proof *chain.Hash
	}
	type op struct{ Plan *arguments }
	ledger := kvledger.App[op]{Name: "hotel", Execute: func(*kvledger.Context, op) error { return nil }}
	a, dir := appOf(t, ledger.Spec()), t.TempDir()
	require.NoError(t, Run(t.Context(), a, []string{"init", "--out", dir, "--nodes", "1"}, io.Discard, io.Discard))
	sign := []string{"tx", "sign", "plan", "--home", dir, "--from", "alice", "--nonce", "0"}
	require.NoError(t, Run(t.Context(), a, sign, io.Discard, io.Discard))
	for _, flag := range []string{"stays", "floor", "when", "large", "proof"} {
		for _, value := range []string{"1.5", `[{"Floor": -1}]`, `[{"Guest": "zz"}]`, strings.Repeat("z", 64)} {
			err := Run(t.Context(), a, append(sign, "--"+flag, value), io.Discard, io.Discard)
			require.ErrorContains(t, err, flag)
			assert.NotRegexp(t, goNames, err.Error())
		}
	}
}

func TestInitNamesTheFlagOfABadParameter(t *testing.T) {
	t.Parallel()
	for flag, value := range map[string]string{
		"--nodes": "0", "--full-nodes": "-1", "--accounts": "a,a", "--transport": "x", "--hosts": "a", "--p2p-port": "-1", "--http-port": "-1",
	} {
		_, screen := onTerminal(t, cointest.App(), "init", "--out", t.TempDir(), flag+"="+value)
		assert.Contains(t, screen, "testnet: "+flag+" ")
	}
	_, screen := onTerminal(t, cointest.App(), "init", "--out", t.TempDir(), "--http-port", "7001", "--p2p-port", "7000")
	assert.Contains(t, screen, "--http-port 7001 and --p2p-port 7000")
}

func TestProtocolsFitTheTerminal(t *testing.T) {
	t.Parallel()
	for _, columns := range []int{72, 80} {
		_, screen := openTerminalOf(t, columns).run(t, cointest.App(), "protocols", "--nodes", "7")
		require.Regexp(t, "\ntendermint +Byzantine +2 of 7 +immediate", screen)
		require.Equal(t, strings.Split(screen, "\n"), rowsOf(screen, columns))
	}
}

func TestQueryGuideFitsTheTerminal(t *testing.T) {
	t.Parallel()
	_, screen := openTerminalOf(t, 72).run(t, appOf(t, hotel()), "query", "--node", closedPort(t))
	require.Contains(t, screen, "TABLE@back")
	require.Equal(t, strings.Split(screen, "\n"), rowsOf(screen, 72))
}
