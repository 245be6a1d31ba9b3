package service

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// childVariable holds the childConfig that makes the test binary run as a server.
const childVariable = "SYNOD_BENCH_CHILD"

var profileDir = flag.String("profiles", "", "a directory for CPU and allocation profiles of the Go servers")

type childConfig struct {
	System  string // "hashicorp", "raft", "kraft" or "zab"
	Dir     string
	Self    int
	Peers   []string
	Disk    bool
	Join    bool
	Groups  int // idle ones beside the first
	Profile string
}

// order is a request to a child on its standard input, which it answers with a report.
type order struct {
	Clients int // run this load, for Time
	Time    time.Duration
	Sample  bool // begin to sample usage
}

type report struct {
	Leads bool
	Load  loadResult
	Usage usage
}

func TestMain(m *testing.M) {
	var c childConfig
	if json.Unmarshal([]byte(os.Getenv(childVariable)), &c) != nil {
		os.Exit(m.Run())
	}
	if c.Profile != "" {
		check(pprof.StartCPUProfile(must(os.Create(c.Profile))))
		defer pprof.StopCPUProfile()
		defer func() { check(pprof.Lookup("allocs").WriteTo(must(os.Create(c.Profile+".mem")), 0)) }()
	}
	if c.System == "hashicorp" {
		runHashicorp(c)
	} else {
		runSynod(c)
	}
}

// check panics. The servers then end with their parent.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// obey serves orders until standard input ends.
func obey(leads func() bool, write writer) {
	var s sampler
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); ; {
		var o order
		if in.Decode(&o) != nil {
			return
		}
		if o.Sample {
			s.start()
		}
		r := report{Leads: leads(), Usage: s.read()}
		if o.Clients > 0 {
			r.Load = runFor(o.Time, slices.Repeat([]writer{write}, o.Clients))
		}
		check(out.Encode(r))
	}
}

type process struct {
	*exec.Cmd
	orders  io.WriteCloser
	reports *json.Decoder
}

// start runs a server with default settings, which the environment cannot change, until b ends.
func start(b *testing.B, variables []string, program string, args ...string) *process {
	p := &process{Cmd: exec.Command(program, args...)}
	p.Env, p.Dir, p.Stderr = append([]string{"PATH=" + os.Getenv("PATH")}, variables...), b.TempDir(), os.Stderr
	p.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p.orders, p.reports = must(p.StdinPipe()), json.NewDecoder(must(p.StdoutPipe()))
	check(p.Start())
	b.Cleanup(func() {
		check(p.orders.Close())
		if *profileDir == "" || variables == nil {
			check(p.Process.Kill())
		}
		_ = p.Wait() // it reports the signal
	})
	return p
}

func startChild(b *testing.B, c childConfig) *process {
	if *profileDir != "" {
		c.Profile = must(filepath.Abs(filepath.Join(*profileDir, fmt.Sprintf("%s-%d.prof", c.System, c.Self))))
	}
	return start(b, []string{childVariable + "=" + string(must(json.Marshal(c)))}, must(os.Executable()))
}

func (p *process) ask(o order) (r report) {
	check(json.NewEncoder(p.orders).Encode(o))
	check(p.reports.Decode(&r))
	return r
}

// freeAddresses returns loopback addresses below the ephemeral range, so that no connection takes one.
func freeAddresses(n int) (addresses []string) {
	for range 1000 {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10_000+rand.IntN(20_000))); err == nil {
			defer l.Close()
			if addresses = append(addresses, l.Addr().String()); len(addresses) == n {
				return addresses
			}
		}
	}
	panic("no free ports")
}

// awaitLeader returns the number of the server that leads.
func awaitLeader(b *testing.B, leads func(i int) bool) int {
	for i, began := 0, time.Now(); time.Since(began) < 2*time.Minute; i++ {
		if leads(i % 3) {
			return i % 3
		}
		time.Sleep(50 * time.Millisecond)
	}
	b.Fatal("no leader after two minutes")
	return 0
}

// cpuTime returns what the servers and this process have used.
func cpuTime(servers []*process) (total time.Duration) {
	pids := []int{os.Getpid()}
	for _, p := range servers {
		pids = append(pids, p.Process.Pid)
	}
	for _, pid := range pids {
		stat := string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))))
		for _, ticks := range strings.Fields(stat[strings.LastIndex(stat, ")")+1:])[11:13] { // user and system
			total += time.Duration(must(strconv.Atoi(ticks))) * 10 * time.Millisecond
		}
	}
	return total
}
