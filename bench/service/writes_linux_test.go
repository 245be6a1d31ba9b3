package service

import (
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

const (
	keys       = 1024
	valueBytes = 128
)

var loadTime = flag.Duration("load", 2*time.Second, "the duration of each load")

// writer makes one write and waits for its acknowledgement.
type writer func(key string, value []byte) error

func keyName(n int) string { return "/" + strconv.Itoa(10_000+n) }

type loadResult struct {
	Writes                   int
	Elapsed, Median, Longest time.Duration
}

func (r loadResult) rate() float64 { return float64(r.Writes) / r.Elapsed.Seconds() }

func runFor(d time.Duration, clients []writer) loadResult { return runPausing(d, 0, clients) }

// runPausing has each client sleep between its writes, for a random time with a mean of pause.
func runPausing(d, pause time.Duration, clients []writer) loadResult {
	end := time.Now().Add(d)
	return runLoad(clients, func() bool {
		if pause > 0 {
			time.Sleep(min(rand.N(2*pause), time.Until(end)))
		}
		return time.Now().Before(end)
	})
}

func runLoad(clients []writer, again func() bool) loadResult {
	latencies, began := make([][]time.Duration, len(clients)), time.Now()
	var running sync.WaitGroup
	for i, write := range clients {
		running.Go(func() {
			random, value := rand.NewChaCha8([32]byte{byte(i)}), make([]byte, valueBytes)
			for more := true; more; more = again() {
				must(random.Read(value))
				sent := time.Now()
				check(write(keyName(rand.IntN(keys)), value))
				latencies[i] = append(latencies[i], time.Since(sent))
			}
		})
	}
	running.Wait()
	elapsed, all := time.Since(began), slices.Concat(latencies...)
	slices.Sort(all)
	return loadResult{len(all), elapsed, all[len(all)/2], all[len(all)-1]}
}

// cluster is three running servers.
type cluster struct {
	servers []*process
	leader  *process                  // if it can run a load itself
	connect func(b *testing.B) writer // if there is a client protocol
}

type load struct {
	name                 string
	clients, connections int           // no connections: in the leader's process
	pause                time.Duration // the mean time between a client's writes; it needs connections
}

func (c cluster) run(b *testing.B, l load) loadResult {
	run := func(d time.Duration) loadResult { return c.leader.ask(order{Clients: l.clients, Time: d}).Load }
	if l.connections > 0 {
		var clients []writer
		for range l.connections {
			write := c.connect(b)
			check(write(keyName(0), make([]byte, valueBytes)))
			clients = append(clients, slices.Repeat([]writer{write}, l.clients/l.connections)...)
		}
		run = func(d time.Duration) loadResult { return runPausing(d, l.pause, clients) }
	}
	run(*loadTime / 10)
	before, r := cpuTime(c.servers), run(*loadTime)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(r.rate(), "writes/s")
	b.ReportMetric(float64(r.Median.Microseconds()), "median-µs")
	b.ReportMetric(float64((cpuTime(c.servers)-before).Microseconds())/float64(r.Writes), "cpu-µs/write")
	return r
}

func BenchmarkWrites(b *testing.B) {
	loads := []load{
		{"embedded-128", 128, 0, 0}, {"embedded-1", 1, 0, 0},
		{"shared-128", 128, 1, 0}, {"separate-128", 128, 128, 0}, {"remote-1", 1, 1, 0},
		{"pausing-20ms", 128, 128, 20 * time.Millisecond}, {"pausing-100ms", 128, 128, 100 * time.Millisecond},
	}
	results := map[string]loadResult{}
	for _, system := range []struct {
		name      string
		start     func(*testing.B) cluster
		loads     []load
		baselines []string
	}{
		{"hashicorp", startHashicorp, loads[:2], nil},
		{"etcd", startEtcd, loads[2:], nil},
		{"raft", startSynod("raft"), loads, []string{"hashicorp", "etcd"}},
		{"kraft", startSynod("kraft"), loads[:2], []string{"hashicorp"}},
		{"zookeeper", startZooKeeper, loads[2:], nil},
		{"zab", startSynod("zab"), loads[2:], []string{"zookeeper"}},
	} {
		b.Run(system.name, func(b *testing.B) {
			c := system.start(b)
			for _, l := range system.loads {
				b.Run(l.name, func(b *testing.B) {
					ours := c.run(b, l)
					results[system.name+l.name] = ours
					for _, baseline := range system.baselines {
						if theirs, ok := results[baseline+l.name]; ok && l.clients > 1 && l.pause == 0 {
							b.ReportMetric(ours.rate()/theirs.rate(), "rate/"+baseline)
						} else if ok {
							b.ReportMetric(float64(ours.Median)/float64(theirs.Median), "latency/"+baseline)
						}
					}
				})
			}
		})
	}
}
