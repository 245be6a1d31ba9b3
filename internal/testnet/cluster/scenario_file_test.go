package cluster

import (
	"testing"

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
