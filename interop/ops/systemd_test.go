//go:build linux

package ops

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// verifyUnit returns the objections of systemd to a unit. It reads the file, and starts nothing.
func verifyUnit(t *testing.T, unit []byte) string {
	file := write(t, filepath.Join(t.TempDir(), "mychain.service"), 0o644, unit)
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", "verify", "--man=no", "--recursive-errors=no", file).CombinedOutput()
	if err != nil {
		return err.Error() + ": " + string(out)
	}
	// A wrong key or value is only a warning. The units of this machine may have their own.
	return strings.Join(regexp.MustCompile(`.*mychain\.service.*`).FindAllString(string(out), -1), "\n")
}

func TestSystemdUnit(t *testing.T) {
	block := regexp.MustCompile("(?s)```ini\n(.*?)```").FindSubmatch(read(t, "../../docs/deployment.md"))
	require.NotNil(t, block)
	unit := bytes.ReplaceAll(block[1], []byte("/usr/local/bin/mychain"), []byte(binary()))
	require.Empty(t, verifyUnit(t, unit))
	require.Contains(t, verifyUnit(t, bytes.Replace(unit, []byte("RestartSec"), []byte("RestartPause"), 1)), "RestartPause")

	const reason = "SIGHUP ends a node with status 0"
	require.Contains(t, string(unit), "\nRestart=always\n", reason)
	require.NotContains(t, string(unit), "ExecReload", reason)
}
