//go:build linux

package ops

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

const prometheusConfig = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs: [{job_name: synod, static_configs: [{targets: [%s]}]}]
`

// series returns the labels of a query's results.
func series(t require.TestingT, query string) (labels []map[string]string) {
	for _, r := range get[struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}](t, "http://127.0.0.1:9090/api/v1/query?query=%s", url.QueryEscape(query)).Data.Result {
		labels = append(labels, r.Metric)
	}
	return labels
}

func boardQueries(t *testing.T) (queries []string) {
	variables := strings.NewReplacer("$__rate_interval", "10s", "$instance", ".*")
	for _, panel := range decode[struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}](t, read(t, "../../deploy/grafana.json")).Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	require.NotEmpty(t, queries)
	return queries
}

func TestBoardAndAlerts(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	rules, err := filepath.Abs("../../deploy/alerts.yaml")
	require.NoError(t, err)
	run(t, "promtool", "check", "rules", rules)
	run(t, "promtool", "test", "rules", filepath.Join(filepath.Dir(rules), "alerts_test.yaml"))
	dashboard := up(t, "--consensus", "tendermint", "--nodes", "4", "--slot", "300ms", "--load", "20", "--processes")
	var targets []string
	eventually(t, func(c *assert.CollectT) {
		targets = nil
		for _, n := range get[struct{ Nodes []struct{ URL string } }](c, "%s/api/state", dashboard).Nodes {
			require.NotEmpty(c, n.URL)
			targets = append(targets, fmt.Sprintf("%q", strings.TrimPrefix(n.URL, "http://")))
		}
	})
	config := write(t, filepath.Join(t.TempDir(), "config"), 0o644, fmt.Appendf(nil, prometheusConfig, rules, strings.Join(targets, ",")))
	start(t, "prometheus", "--config.file="+config, "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090")

	queries := append(boardQueries(t), regexp.MustCompile(`\b(synod|process)_\w+`).FindAllString(string(read(t, rules)), -1)...)
	eventually(t, func(c *assert.CollectT) {
		for _, query := range queries {
			assert.NotEmpty(c, series(c, query), query)
		}
		assert.Empty(c, series(c, "ALERTS"), "alerts in a healthy network")
	})

	request(t, http.MethodPost, dashboard+"/api/control/kill", `{"node": 3}`)
	eventually(t, func(c *assert.CollectT) {
		assert.Len(c, series(c, `ALERTS{alertname="SynodValidatorAbsent", validator="node3"}`), 1)
		assert.Len(c, series(c, `synod_spare_weight == 0 and synod_ready == 1`), 3)
	})

	for node := 1; node < 3; node++ {
		request(t, http.MethodPost, dashboard+"/api/control/kill", fmt.Sprintf(`{"node": %d}`, node))
	}
	eventually(t, func(c *assert.CollectT) {
		active := map[string]int{}
		for _, labels := range series(c, "ALERTS") {
			active[labels["alertname"]]++
		}
		require.Equal(c, map[string]int{"SynodNodeDown": 3, "SynodChainStalled": 1, "SynodNodeIsolated": 1}, active)
	})
}
