package netns

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// childVariable holds the name of the test for which this process was started.
const childVariable = "SYNOD_TEST_NETNS"

// Enter reruns the calling test in a child process, in a new network namespace whose only interface
// is loopback, with multicast enabled. In the child it returns true. In the parent it reports the
// child's result and returns false, and the test must then return.
func Enter(t *testing.T) bool {
	t.Helper()
	if os.Getenv(childVariable) == t.Name() {
		err := enableLoopback()
		if errors.Is(err, os.ErrPermission) {
			t.Skipf("cannot configure a network namespace: %v", err)
		}
		if err != nil {
			t.Fatalf("enabling loopback: %v", err)
		}
		return true
	}
	out, err := child(t).CombinedOutput()
	var exit *exec.ExitError
	switch {
	case err != nil && !errors.As(err, &exit):
		t.Skipf("cannot create a network namespace: %v", err)
	case err == nil && bytes.Contains(out, []byte("--- SKIP: "+t.Name()+" ")):
		t.Skipf("in the network namespace:\n%s", out)
	case err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")):
		t.Fatalf("in the network namespace: %v\n%s", err, out)
	}
	return false
}

func child(t *testing.T) *exec.Cmd {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	args := []string{"-test.v", "-test.run=" + pattern}
	flag.Visit(func(f *flag.Flag) {
		switch f.Name {
		case "long", "test.short", "test.timeout", "test.gocoverdir":
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", args...)
	cmd.Env = append(os.Environ(), childVariable+"="+t.Name())
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	return cmd
}

func enableLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK | unix.IFF_MULTICAST)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
}
