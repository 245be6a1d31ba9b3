package service

import (
	"flag"
	"testing"
	"time"
)

var idleGroups = flag.Int("groups", 100, "the number of idle groups")

func BenchmarkIdleGroups(b *testing.B) {
	for _, protocol := range []string{"raft", "zab", "kraft"} {
		b.Run(protocol, func(b *testing.B) {
			var servers []*process
			for _, config := range synodConfigs(b, protocol) {
				config.Groups = *idleGroups - 1
				servers = append(servers, startChild(b, config))
			}
			for _, p := range servers {
				p.ask(order{}) // it answers after a write to each group
			}
			time.Sleep(5 * time.Second)
			before, began := cpuTime(servers), time.Now()
			time.Sleep(5 * *loadTime)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(cpuTime(servers)-before)/float64(time.Since(began)), "cores")
		})
	}
}
