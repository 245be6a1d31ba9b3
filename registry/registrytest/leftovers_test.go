package registrytest

import (
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
)

// reportOf returns what a check that does not wait reports about leave.
func reportOf(t *testing.T, leave func(), ignore ...string) string {
	r := &recorder{TB: t}
	noLeaks(r, 0, ignore)
	leave()
	r.end()
	return strings.Join(r.errors, "")
}

// blockUntilCleanup starts a goroutine that ends with t.
func blockUntilCleanup(t *testing.T) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go background1(stop, ended)
	t.Cleanup(func() {
		close(stop)
		<-ended
	})
}

func TestEveryNewGoroutineIsReportedAndNoOldOne(t *testing.T) {
	const many = 500 // their stacks overflow the first buffer
	blockUntilCleanup(t)
	report := reportOf(t, func() {
		for range many {
			blockUntilCleanup(t)
		}
	})
	require.Equal(t, many, strings.Count(report, "left behind: goroutine\n"))
}

func TestGoroutinesOfTheStandardLibraryDoNotCount(t *testing.T) {
	require.Empty(t, reportOf(t, func() {
		t.Run("parallel", func(t *testing.T) { t.Parallel() })
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, os.Interrupt)
		signal.Stop(signals)
	}))
}

func TestGoroutineThatUsesPackageTestingCounts(t *testing.T) {
	require.False(t, ignored("testing.(*common).Log()\ncreated by app.TestServer in goroutine 7", background()))
}

func TestGoroutineHasAboutASecondToEnd(t *testing.T) {
	for lasts, reports := range map[time.Duration]int{900 * time.Millisecond: 0, 1100 * time.Millisecond: 1} {
		synctest.Test(t, func(t *testing.T) {
			r := &recorder{TB: t}
			NoLeaksT(r)
			began := time.Now()
			ended := make(chan error, 1)
			go func() { ended <- env.Sleep(t.Context(), lasts) }()
			r.end()
			require.Len(t, r.errors, reports)
			require.LessOrEqual(t, time.Since(began), lasts+pause, "a clean test does not wait")
			require.NoError(t, <-ended)
		})
	}
}

func TestDescriptorsAreNamedByTheirKind(t *testing.T) {
	needsList(t)
	dir := t.TempDir()
	keep := func(c interface{ Close() error }, err error) {
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	keep(listener, err)
	old, err := os.Create(filepath.Join(dir, "old"))
	require.NoError(t, err)
	report := reportOf(t, func() {
		require.NoError(t, old.Close()) // the next file gets its number
		keep(os.Create(filepath.Join(dir, "new")))
		keep(os.Create(filepath.Join(dir, "excused")))
		keep(os.Open(os.DevNull))
		keep(os.Open("/proc/self/status"))
		keep(net.Dial("tcp", listener.Addr().String()))
		keep(net.Listen("unix", filepath.Join(dir, "s")))
	}, "/excused,")
	for _, want := range []string{"/new, descriptor ", "left behind: tcp connection on port ", "left behind: socket "} {
		require.Contains(t, report, want)
	}
	require.Equal(t, 3, strings.Count(report, "left behind"), report)
}

func TestSocketsOnIPv6AreNamed(t *testing.T) {
	needsList(t)
	report := reportOf(t, func() {
		listener, err := net.Listen("tcp6", "[::1]:0")
		if err != nil {
			t.Skip("the system has no IPv6 loopback")
		}
		t.Cleanup(func() { _ = listener.Close() })
		packets, err := net.ListenPacket("udp6", "[::1]:0")
		require.NoError(t, err)
		t.Cleanup(func() { _ = packets.Close() })
	})
	require.Contains(t, report, "tcp6 listener on port ")
	require.Contains(t, report, "udp6 socket on port ")
}

// excused is the function that TestMain ignores.
func excused() { select {} }

func forgotten() { select {} }

// The test runs again in a process of its own, where it leaves something to TestMain.
func TestVerdictOnAWholePackage(t *testing.T) {
	switch os.Getenv("NOLEAKS_LEAVE") {
	case "nothing that counts":
		go excused()
		go func() {
			for range 10 {
				runtime.Gosched()
			}
		}()
		return
	case "a goroutine":
		go forgotten()
		return
	case "a failure":
		go forgotten()
		t.FailNow()
	}
	needsList(t)
	dir := t.TempDir()
	run := func(leave string, flags ...string) (string, error) {
		cmd := exec.Command(os.Args[0], append(flags, "-test.run=^TestVerdictOnAWholePackage$")...)
		cmd.Env = append(os.Environ(), "NOLEAKS_LEAVE="+leave, "GOMAXPROCS=1", "GOGC=off") // a collection would close files
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run("nothing that counts", "-test.cpuprofile="+filepath.Join(dir, "cpu"), "-test.trace="+filepath.Join(dir, "trace"))
	require.NoError(t, err, out)
	out, err = run("a goroutine")
	require.Error(t, err, out)
	require.Contains(t, out, "registrytest.forgotten")
	out, err = run("a failure")
	require.Error(t, err, out)
	require.NotContains(t, out, "left behind")
}
