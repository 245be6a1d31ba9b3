package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/protogen/gen"
)

const tablePath = "../keepalive/protocol.go"

// The command makes of a table's files what lies beside them, without the rest of the package.
func TestRun(t *testing.T) {
	for _, c := range []struct {
		dir, gofile string
		args        []string
	}{
		{"../keepalive", "../keepalive/protocol.go", []string{"-unexported"}},
		{"../chainsync", "../chainsync/doc.go", []string{"../chainsync/protocol.go", "../chainsync/messages.go"}},
		{"gen/testdata/shapes", "gen/testdata/shapes/shapes.go", []string{"-table", "Shapes"}},
	} {
		out := t.TempDir()
		var said bytes.Buffer
		require.NoError(t, run(c.args, c.gofile, out, &said), said.String())
		require.Empty(t, said.String())
		for _, name := range []string{gen.CodeFile, gen.PageFile} {
			got, err := os.ReadFile(filepath.Join(out, name))
			require.NoError(t, err)
			want, err := os.ReadFile(filepath.Join(c.dir, name))
			require.NoError(t, err)
			require.Equal(t, string(want), string(got))
		}
	}
	left, err := filepath.Glob(folder + "*")
	require.NoError(t, err)
	require.Empty(t, left, "the folder is the go command's imagination")
}

// A broken table, and a file that does not compile alone, make nothing, and the message says where.
func TestBroken(t *testing.T) {
	text, err := os.ReadFile(tablePath)
	require.NoError(t, err)
	for want, change := range map[string][2]string{
		`table: broken protocol keepalive: message Pong, rule 0: Cookie: value "nothing" does not exist`: {
			`Of: cookie, Value: "the cookie that went out"},
			}},
			{Tag: 2`, `Of: cookie, Value: "nothing"},
			}},
			{Tag: 2`,
		},
		"table.go:20: ": {"Version: 1", "Version: elsewhere"},
		"message Ping: field Cookie would not be sent, since AppendTo": {"Cookie uint16\n", "Cookie uint16\ntable.Empty\n"},
		"message Ping: field Ratios[].exact of":                        {"Cookie uint16\n", "Cookie uint16\nRatios map[int]struct{ exact bool }\n"},
		"message Ping: field note of main.MsgPing would not":           {"Cookie uint16\n", "Cookie uint16\nnote string\n"},
	} {
		file := filepath.Join(t.TempDir(), "table.go")
		broken := strings.Replace(string(text), change[0], change[1], 1)
		require.NotEqual(t, string(text), broken)
		require.NoError(t, os.WriteFile(file, []byte(broken), 0o600))
		out := t.TempDir()
		var said bytes.Buffer
		require.ErrorContains(t, run([]string{file}, "", out, &said), "nothing was generated")
		require.Contains(t, said.String(), want)
		made, err := os.ReadDir(out)
		require.NoError(t, err)
		require.Empty(t, made)
	}
}

func TestEmbeddedAndRecursiveStructs(t *testing.T) {
	text, err := os.ReadFile(tablePath)
	require.NoError(t, err)
	file, out := filepath.Join(t.TempDir(), "table.go"), t.TempDir()
	changed := strings.Replace(string(text), "Cookie uint16\n", "Cookie uint16\nPage\n", 1) +
		"type Page struct{ Head *Link }\ntype Link struct {\n_ struct{} `cbor:\",toarray\"`\nNext *Link\n}\n"
	require.NoError(t, os.WriteFile(file, []byte(changed), 0o600))
	var said bytes.Buffer
	require.NoError(t, run([]string{file}, "", out, &said), said.String())
	code, err := os.ReadFile(filepath.Join(out, gen.CodeFile))
	require.NoError(t, err)
	require.Contains(t, string(code), "func (m *MsgPing) AppendTo(b []byte) ([]byte, error) { return table.AppendBody(b, m) }")
}

func TestArguments(t *testing.T) {
	other := filepath.Join(t.TempDir(), "other.go")
	require.NoError(t, os.WriteFile(other, []byte("package other\n"), 0o600))
	noGo := filepath.Join(t.TempDir(), "none.go")
	require.NoError(t, os.WriteFile(noGo, []byte("no Go\n"), 0o600))
	for want, args := range map[string][]string{
		"no file":                            {},
		"-fast":                              {"-fast"},
		`-table "a b"`:                       {"-table", "a b", tablePath},
		"no such file":                       {"nowhere.go"},
		"is of package other, not keepalive": {tablePath, other},
		"two files protocol.go":              {tablePath, tablePath},
		"none.go:1:1: ":                      {noGo},
	} {
		require.ErrorContains(t, run(args, "", t.TempDir(), new(bytes.Buffer)), want)
	}
}
