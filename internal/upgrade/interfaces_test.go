package upgrade

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each pattern captures one kind of name that scripts and dashboards depend on.
var (
	flagName    = regexp.MustCompile(`(?m)^ +(?:-\w, )?(--[\w-]+)`)
	commandName = regexp.MustCompile(`(?m)^  (\w+)  +\S`)
	jsonKey     = regexp.MustCompile(`"(\w+)":`)
	metricType  = regexp.MustCompile(`(?m)^# TYPE (.+)$`)
)

func names(pattern *regexp.Regexp, text string) (found []string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	return found
}

// missing returns the names that occur in before and not in after.
func missing(t *testing.T, pattern *regexp.Regexp, before, after string) []string {
	t.Helper()
	old, kept := names(pattern, before), names(pattern, after)
	require.NotEmpty(t, old, "%v matches nothing in %q", pattern, before)
	return slices.DeleteFunc(old, func(name string) bool { return slices.Contains(kept, name) })
}

func TestCommandsAndFlagsRemain(t *testing.T) {
	needBinaries(t)
	commands := [][]string{nil}
	for i := 0; i < len(commands); i++ {
		args := append(slices.Clone(commands[i]), "--help")
		before, after := run(t, *released, args...), run(t, *current, args...)
		require.Empty(t, missing(t, flagName, before, after), "flags of %v", commands[i])
		for _, name := range names(commandName, before) {
			require.Contains(t, names(commandName, after), name)
			commands = append(commands, append(slices.Clone(commands[i]), name))
		}
	}
	require.Contains(t, commands, []string{"tx", "send"})
}

func TestRoutesKeysAndMetricsRemain(t *testing.T) {
	needBinaries(t)
	w := newNetwork(t, "leaderschedule")
	l := newLoad(w)
	n := w.nodes[0]
	outputs := func() map[string]string {
		l.advance(5)
		l.settle()
		return map[string]string{
			"status":  get(t, n.url+"/status"),
			"chain":   get(t, n.url+"/chain?from=1"),
			"tx":      get(t, n.url+"/tx/"+l.accepted[len(l.accepted)-1].String()),
			"account": get(t, n.url+"/account/"+l.home.Accounts[0].Address().String()),
			"up":      run(t, n.process.Path, "up", "--nodes", "2", "--slot", "200ms", "--until-block", "2", "--json"),
		}
	}
	w.start(*released, w.nodes...)
	before, metrics := outputs(), get(t, n.url+"/metrics")
	w.stop(syscall.SIGTERM, n)
	w.start(*current, n)
	for name, after := range outputs() {
		require.Empty(t, missing(t, jsonKey, before[name], after), "JSON keys of %s", name)
	}
	require.Empty(t, missing(t, metricType, metrics, get(t, n.url+"/metrics")), "metrics")
}

func get(t *testing.T, url string) string {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: giveUpAfter}
	response, err := client.Get(url)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, response.StatusCode, "%s: %s", url, body)
	return string(body)
}
