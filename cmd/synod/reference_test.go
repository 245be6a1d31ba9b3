package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/made"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
)

// The tests in this file keep the generated parts of the manual current. To write them again:
//
//	go test ./cmd/synod -run Reference -rewrite
const (
	referencePage = "../../docs/node.md"
	openAPIFile   = "../../docs/openapi.json"
)

// tableRow returns a row of a Markdown table.
func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// tableHead returns the first two lines of a Markdown table.
func tableHead(titles ...string) string {
	return tableRow(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

// helpRows returns the rows of a command's help that match a pattern, as a map from the pattern's
// first group to its second.
func helpRows(t *testing.T, command, pattern string) map[string]string {
	t.Setenv("SYNOD_OUTPUT", "plain") // the form for people wraps its lines
	rows := map[string]string{}
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(run(t, program(), command+" --help"), -1) {
		rows[match[1]] = match[2]
	}
	require.NotEmpty(t, rows)
	return rows
}

func TestReferenceListsTheCommands(t *testing.T) {
	var rows []string
	for name, purpose := range helpRows(t, "", `(?m)^  ([a-z-]+) +(.+)$`) {
		if name != "help" && name != "completion" { // every cobra program has these
			rows = append(rows, tableRow("`"+name+"`", purpose))
		}
	}
	slices.Sort(rows)
	made.Part(t, referencePage, "from TestReferenceListsTheCommands", tableHead("Command", "Purpose")+strings.Join(rows, ""))
}

// A key of config.json gets the help of its flag. A key without a flag must be described by hand.
func TestReferenceListsTheSettings(t *testing.T) {
	page, err := os.ReadFile(referencePage)
	require.NoError(t, err)
	help := helpRows(t, "node", `(?m)^ +--([a-z-]+)(?: \S+)?  +(.+)$`)
	flagInText := regexp.MustCompile(`--[a-z-]+`)
	table := tableHead("Key", "Help of its flag")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[home.NodeConfig]()) {
		if field.Anonymous {
			continue
		}
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		term := "`" + key + "`"
		flag := strings.ReplaceAll(key, "_", "-")
		if singular := strings.TrimSuffix(flag, "s"); help[flag] == "" && help[singular] != "" {
			flag = singular // it takes one element of the list
			term += " (`--" + flag + "`)"
		}
		if help[flag] == "" {
			require.True(t, bytes.Contains(page, []byte(term)), "%s does not describe the key %s, which has no flag", referencePage, key)
			continue
		}
		table += tableRow(term, flagInText.ReplaceAllString(help[flag], "`$0`"))
	}
	made.Part(t, referencePage, "from TestReferenceListsTheSettings", table)
}

// routeLists is what a running node says about its routes.
type routeLists struct {
	private, public string // the answers to GET / on each port
	openAPI         []byte
}

func askForRoutes(t *testing.T) routeLists {
	dir := t.TempDir()
	port := testport.Reserve(t, 3)
	publicPort := port + 2
	run(t, program(), fmt.Sprintf("init --nodes 1 --http-port %d --p2p-port %d --out", port, port+1), dir)
	stop := serveFolder(t, filepath.Join(dir, home.NodeName(0)), "--public-http", testport.Address(publicPort))
	defer stop()
	awaitFinal(t, port, 0)
	awaitFinal(t, publicPort, 0)
	return routeLists{
		private: string(fetch(t, port, "/")),
		public:  string(fetch(t, publicPort, "/")),
		openAPI: fetch(t, port, "/openapi.json"),
	}
}

func fetch(t *testing.T, port int, path string) []byte {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + testport.Address(port) + path)
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode, path)
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return body
}

func TestReferenceListsTheRoutes(t *testing.T) {
	node := askForRoutes(t)
	t.Run("table", func(t *testing.T) {
		var public, private string
		for line := range strings.Lines(node.private) {
			words := strings.Fields(line) // the method, the path and the summary
			row := tableRow("`"+words[0]+" "+words[1]+"`", strings.Join(words[2:], " "))
			if slices.Contains(slices.Collect(strings.Lines(node.public)), line) {
				public += row
			} else {
				private += row
			}
		}
		tables := tableHead("Route on both ports", "Purpose") + public + "\n" + tableHead("Route only on `--http`", "Purpose") + private
		made.Part(t, referencePage, "from TestReferenceListsTheRoutes", tables)
	})

	// The description has the version of the interface, which does not change with the build's.
	t.Run("OpenAPI", func(t *testing.T) {
		var want bytes.Buffer
		require.NoError(t, json.Indent(&want, node.openAPI, "", "  "))
		if made.Anew() {
			require.NoError(t, os.WriteFile(openAPIFile, want.Bytes(), 0o644))
		}
		committed, err := os.ReadFile(openAPIFile)
		require.NoError(t, err)
		require.True(t, bytes.Equal(want.Bytes(), committed), "%s is stale: run %s with -rewrite", openAPIFile, t.Name())
	})
}
