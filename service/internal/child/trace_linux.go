//go:build !riscv64 && !loong64

package child

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syscallStop is the signal of a stop at a system call, under PTRACE_O_TRACESYSGOOD.
const syscallStop = unix.SIGTRAP | 0x80

func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

func killGroup(p *os.Process) error { return unix.Kill(-p.Pid, unix.SIGKILL) }

// killAtWrite calls begin once it traces p, and follows p until that is dead. It reports whether p has come to
// the given write.
func killAtWrite(p *os.Process, write int, begin func()) (killed bool, failure error) {
	if err := seize(p.Pid); err != nil {
		return false, fmt.Errorf("%w: ptrace: %w", ErrNoTracing, err)
	}
	seizeOtherThreads(p.Pid)
	begin()
	for writes := 0; ; {
		var status unix.WaitStatus
		thread, err := unix.Wait4(-p.Pid, &status, unix.WALL, nil)
		signal := 0
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return false, errors.Join(err, killGroup(p))
		case !status.Stopped() && thread == p.Pid: // the first thread is reported last
			return writes >= write, failure
		case !status.Stopped():
			continue
		case status.StopSignal() == syscallStop:
			call, err := syscallOf(thread)
			if err != nil && !errors.Is(err, unix.ESRCH) {
				failure = fmt.Errorf("%w: PTRACE_GET_SYSCALL_INFO: %w", ErrNoTracing, err)
			}
			if call.beginsWrite(p.Pid) {
				writes++
			}
		case status>>16 == 0: // a signal, and no event of ptrace
			signal = int(status.StopSignal())
		}
		if writes >= write || failure != nil {
			_ = killGroup(p) // the kernel skips the system call of a killed thread
			continue
		}
		_ = unix.PtraceSyscall(thread, signal) // it fails if the thread has died since
	}
}

// seize stops a thread, and traces it with the threads that it starts.
func seize(thread int) error {
	const options = unix.PTRACE_O_TRACESYSGOOD | unix.PTRACE_O_TRACECLONE | unix.PTRACE_O_EXITKILL
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, uintptr(thread), 0, options, 0, 0); errno != 0 {
		return errno
	}
	return unix.PtraceInterrupt(thread)
}

// seizeOtherThreads repeats its search, since a thread may start another until it is seized.
func seizeOtherThreads(pid int) {
	for found := true; found; {
		found = false
		entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // a dead process has none
		for _, e := range entries {
			thread, err := strconv.Atoi(e.Name())
			if err == nil && seize(thread) == nil { // it fails for a thread that is already traced
				found = true
			}
		}
	}
}

// syscallInfo is the kernel's struct ptrace_syscall_info, which is the same on all architectures.
type syscallInfo struct {
	op     uint8
	_      [23]byte
	number uint64
	args   [6]uint64
}

func syscallOf(thread int) (syscallInfo, error) {
	var info syscallInfo
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(thread), unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	if errno != 0 {
		return info, errno
	}
	return info, nil
}

// beginsWrite reports whether the call is about to change a file, or to send to a database's server.
func (c syscallInfo) beginsWrite(pid int) bool {
	if c.op != unix.PTRACE_SYSCALL_INFO_ENTRY {
		return false
	}
	switch c.number {
	case unix.SYS_WRITE, unix.SYS_WRITEV: // the test's output and the runtime's wake-ups do not count
		target, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, c.args[0]))
		return strings.HasPrefix(target, "/") || strings.HasPrefix(target, "socket:")
	case unix.SYS_PWRITE64, unix.SYS_PWRITEV, unix.SYS_PWRITEV2, unix.SYS_FTRUNCATE, unix.SYS_MSYNC, unix.SYS_SENDTO, unix.SYS_SENDMSG,
		unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2, unix.SYS_LINKAT, unix.SYS_UNLINKAT:
		return true
	}
	return false
}
