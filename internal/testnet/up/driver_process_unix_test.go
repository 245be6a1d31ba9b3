//go:build unix

package up

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCrashIsNoStopFromOutside(t *testing.T) {
	for script, want := range map[string]bool{"exit 0": true, "kill -KILL $$": true, "exit 1": false, "exit 2": false, "kill -ABRT $$": false, "kill -SEGV $$": false} {
		p := &process{cmd: exec.Command("sh", "-c", "ulimit -c 0; "+script)}
		require.NoError(t, p.cmd.Start())
		exit, err := p.wait(t.Context())
		require.NoError(t, err)
		require.Equal(t, want, exit.FromOutside, script)
	}
}
