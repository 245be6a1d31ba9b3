package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodkit/synod/internal/testnet/app"
)

// pseudoTerminal records what is written to its device.
type pseudoTerminal struct {
	device  *os.File
	reading sync.WaitGroup

	mu      sync.Mutex
	written strings.Builder
}

func openTerminal(t *testing.T) *pseudoTerminal {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	require.NoError(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(master.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	p := new(pseudoTerminal)
	p.device, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	p.reading.Go(func() {
		defer master.Close()
		_, _ = io.Copy(p, master) // it ends with an error once the device is closed
	})
	t.Cleanup(func() { p.close() })
	return p
}

// openTerminalOf returns a terminal of a number of columns.
func openTerminalOf(t *testing.T, columns int) *pseudoTerminal {
	p := openTerminal(t)
	require.NoError(t, unix.IoctlSetWinsize(int(p.device.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: uint16(columns)}))
	return p
}

func (p *pseudoTerminal) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.written.Write(b)
}

func (p *pseudoTerminal) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.written.String()
}

// close returns the text that stays on the screen, where the progress is erased.
func (p *pseudoTerminal) close() string {
	_ = p.device.Close() // it may be closed already
	p.reading.Wait()
	text := strings.ReplaceAll(p.String(), "\r\n", "\n")
	return regexp.MustCompile(`(\r\x1b\[K[^\r\n]*)*\r\x1b\[K`).ReplaceAllString(text, "")
}

func (p *pseudoTerminal) run(t *testing.T, a *app.App, args ...string) (status int, screen string) {
	status = Report(a.Name, Run(t.Context(), a, args, p.device, p.device), p.device)
	return status, p.close()
}

// onTerminal runs a command whose standard output and standard error are a terminal.
func onTerminal(t *testing.T, a *app.App, args ...string) (status int, screen string) {
	return openTerminal(t).run(t, a, args...)
}
