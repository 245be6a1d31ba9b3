//go:build !linux || riscv64 || loong64

package child

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
)

func attributes() *syscall.SysProcAttr { return nil }

func killGroup(p *os.Process) error { return p.Kill() }

func killAtWrite(*os.Process, int, func()) (bool, error) {
	return false, fmt.Errorf("%w on %s/%s", ErrNoTracing, runtime.GOOS, runtime.GOARCH)
}
