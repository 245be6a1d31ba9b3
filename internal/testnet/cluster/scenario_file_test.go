package cluster

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/app"
)

// FuzzFile checks that no file panics, and that every error names it.
func FuzzFile(f *testing.F) {
	f.Add([]byte("nodes: 2\nsteps:\n- heal\n- load: 1\n- partition: [[0], [1]]\n- fail: {node: 1, point: p}\n- expect: {blocks: 1, within: 1s}"))
	f.Add([]byte("\xff\xfes\x00:\x00"))
	f.Add([]byte("steps: &a [*a, {kill: []}, {}]"))
	f.Add([]byte("steps: [add: 2, delay: 1s, loss: 5%, clock: {node: 1, skew: -1s}, tx: {}]"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		file, err := parseScenario("s.yaml", raw, []string{"nodes"})
		if err == nil {
			_, err = file.Check(Target{Nodes: 3, Simulated: true, App: &app.App{FailPoints: []string{"p"}}})
		}
		if err != nil {
			require.ErrorContains(t, err, "s.yaml: ")
		}
	})
}

func TestInvisibleMistakesInAScenarioAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"slot:\u00a01s\nnodes: 1\nsteps: [heal]": "line 1 has a no-break space",
		"nodes: 1\n# Zo\xeb's\nsteps: [heal]":    `line 2: "# Zo\xeb's": invalid trailing UTF-8`,
	} {
		_, err := parseScenario("s.yaml", []byte(text), []string{"slot", "nodes"})
		require.ErrorContains(t, err, want)
	}
	_, err := parseScenario("s.yaml", []byte("\ufeffsteps:\r\n\t\r\n- heal \r\n"), nil)
	require.NoError(t, err)
}

func TestSyntaxErrorsNameTheLineOfTheMistake(t *testing.T) {
	for text, want := range map[string]string{
		"nodes: 2\nsteps\n  - heal:\n  - heal\n":                                  `line 2: "steps": could not find expected ':'`,
		"nodes: 2\nsteps:\n  - wait: \"1s\n  - heal\n  - heal\n":                  `line 3: "  - wait: \"1s": found unexpected end of stream`,
		"nodes: 2\nsteps:\n  - kill: [0, 1\n  - heal\n  - heal\n":                 `line 3: "  - kill: [0, 1": did not find expected ',' or ']'`,
		"nodes: 2\nsteps:\n  - {kill: 0\n  - heal:\n  - heal\n  - tx: |\n    a\n": `line 3: "  - {kill: 0": did not find expected ',' or '}'`,
		"{\n \"nodes\": 2,\n \"slot\": \"1s\" \"steps\": [],\n \"a\": 1}":         `line 3: `,
	} {
		for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")} {
			_, err := parseScenario("s.yaml", []byte(saved), nil)
			assert.ErrorContains(t, err, "s.yaml: "+want)
		}
	}
}

func TestCommentNeedsNoSpaceBehindABracketOrAQuote(t *testing.T) {
	file, err := parseScenario("s.yaml", []byte("slot: \"é]#1\"# one\nsteps: [heal]#two\n"), []string{"slot"})
	require.NoError(t, err)
	require.Equal(t, "é]#1", file.Settings[0].Text())
	require.Equal(t, "[heal]", file.steps.summary())
}
