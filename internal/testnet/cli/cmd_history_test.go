package cli

import (
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/display"
)

// The coin has no events, so only the address in the payment can find it for the payee.
func TestUpKeepsAHistoryThatTheCommandListsAndFollows(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "net")
	whileUp(t, func(banner string) {
		url := regexp.MustCompile(`dashboard +(http://[\d.:]+)`).FindStringSubmatch(banner)[1]
		ask := func(line string) string {
			status, stdout, stderr := command(t.Context(), append(strings.Fields(line), "--home", dir, "--node", url)...)
			require.Equal(t, 0, status, stderr)
			return stdout
		}
		ask("tx send --from alice --to bob --amount 5 --wait")
		require.Regexp(t, `^\S+ block \d+ tx [0-9a-f]{64} send from \w+ succeeded\n$`, ask("history alice"))
		require.Equal(t, ask("history alice"), ask("history bob"))
		require.Empty(t, ask("history carol"))
		for filter, hint := range map[string]string{
			"--value=bob": "give its name without --value", "--value=bo": "a whole value",
			"--kind=send": "that is an action", "--kind=sent": "lists the kinds",
		} {
			_, stdout, stderr := command(t.Context(), "history", filter, "--home", dir, "--node", url)
			require.Empty(t, stdout)
			require.Contains(t, stderr, hint)
		}
		var page api.HistoryPage
		require.NoError(t, json.Unmarshal([]byte(ask("history bob --json")), &page))
		require.Empty(t, ask("history bob --before "+page.Items[0].Cursor))

		ctx, interrupt := context.WithCancel(t.Context())
		out := newOutput()
		var following sync.WaitGroup
		defer following.Wait()
		defer interrupt()
		following.Go(func() {
			defer interrupt()
			args := []string{"history", "bob", "--follow", "--after", page.Latest, "--home", dir, "--node", url}
			require.NoError(t, Run(ctx, cointest.App(), args, out, io.Discard))
		})
		ask("tx send --from carol --to bob --amount 6 --wait")
		lines, err := out.await(ctx, `^.*\n`)
		require.NoError(t, err)
		require.Equal(t, ask("history carol"), lines[0])
	}, "--data-dir", dir, "--nodes", "1", "--slot", "50ms", "--consensus", "tendermint")
}

func TestHistoryRefusesWhatWouldListSomethingElse(t *testing.T) {
	for want, args := range map[string][]string{
		"at most one account":          {"alice", "bob"},
		"either an account or --value": {"alice", "--value", "x"},
		"would list everything":        {"--value", ""},
		"--after for --follow":         {"--after", "0"},
		"--progress is for --follow":   {"--progress"},
		"--before is for a page":       {"--follow", "--before", "0"},
		"--value finds any other text": {"nobody", "--home", t.TempDir()},
		"connection refused":           {"--follow"},
	} {
		status, stdout, stderr := command(t.Context(), append([]string{"history", "--node", closedPort(t)}, args...)...)
		require.Equal(t, 1, status, want)
		require.Empty(t, stdout)
		require.Contains(t, stderr, want)
	}
}

func TestHistoryPrintsProgressOnlyOnRequestAndAlwaysWarnsOfLostEvents(t *testing.T) {
	for want, o := range map[string]historyOptions{"": {}, "7.0\n": {progress: true}, `{"cursor":"7.0"}` + "\n": {progress: true, json: true}} {
		var stdout, stderr strings.Builder
		p := &program{app: cointest.App(), stdout: &stdout, stderr: &stderr}
		require.NoError(t, o.printEvent(p, api.HistoryEvent{Cursor: "7.0", Truncated: true}, nil))
		require.Equal(t, want, stdout.String())
		require.Contains(t, stderr.String(), "block 7 has lost events")
	}
}

func TestHistoryDoubtsNoFilterWhileOlderPagesRemain(t *testing.T) {
	var stderr strings.Builder
	p := &program{app: cointest.App(), stderr: &stderr}
	o := historyOptions{filter: api.HistoryFilter{Kind: "claim"}}
	o.explainEmpty(p, api.HistoryPage{Next: "7.0"})
	require.Empty(t, stderr.String())
	o.explainEmpty(p, api.HistoryPage{})
	require.Contains(t, stderr.String(), "found no event")
}

func TestHistoryPrintsNoControlCharacters(t *testing.T) {
	const text = "\x1b[2J\nforged"
	item := api.HistoryItem{Cursor: text, Action: text, From: text, Receipt: api.Result{
		Failure: text, Reason: text, Events: []api.ResultEvent{api.NewEvent(text, []string{text})},
	}}
	item.Tx[0] = 1
	require.NotRegexp(t, "[\x1b\n]", historyLine(item))
	page := new(display.Page)
	valueFormat{app: cointest.App()}.addHistoryItem(page, item)
	require.NotRegexp(t, "\x1b|\n *forged", page.String())
}
