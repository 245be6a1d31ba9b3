package assure

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
)

const progressInterval = 5 * time.Second

// monitor supervises the seeds of one simulation. It ends a run when the check is cancelled, and
// reports on slow seeds. Until then it changes no step of a run, and so no hash.
type monitor struct {
	campaign.Unmeasured

	cancelled func() error
	now       func() time.Time
	w         io.Writer
	name      string
	seeds     int
	interval  time.Duration // between progress lines

	printed     time.Time
	interrupted bool // a run has been cut short
	seed        uint64
	bytes       [nodesMax][nodesMax]int64 // of this seed, by sender and receiver
}

func newMonitor(check context.Context, w io.Writer, name string, seeds int) *monitor {
	now := func() time.Time { return env.Now(check) }
	return &monitor{cancelled: check.Err, now: now, w: w, name: name, seeds: seeds, interval: progressInterval, printed: now()}
}

// begin forgets the previous seed. A seed may take several runs.
func (m *monitor) begin(seed uint64) {
	m.seed = seed
	clear(m.bytes[:])
}

// Stop implements supervise.Supervisor.
func (m *monitor) Stop() error {
	err := m.cancelled()
	if err != nil {
		m.interrupted = true
	}
	return err
}

// Visit prints a progress line if one is due.
func (m *monitor) Visit() {
	if m.now().Sub(m.printed) >= m.interval {
		fmt.Fprintf(m.w, "... at seed %d of %d: %s%s\n", m.seed, m.seeds, m.name, m.busiestLink())
		m.printed = m.now()
	}
}

// Carried implements supervise.Supervisor.
func (m *monitor) Carried(from, to, bytes int) { m.bytes[from][to] += int64(bytes) }

// busiestLink returns the end of a progress line, or "" if no traffic has been counted.
func (m *monitor) busiestLink() string {
	var most, total int64
	var sender, receiver int
	for from := range nodesMax {
		for to, n := range m.bytes[from] {
			total += n
			if n > most {
				most, sender, receiver = n, from, to
			}
		}
	}
	if total == 0 {
		return ""
	}
	return fmt.Sprintf("; the busiest link, from node %d to node %d, has carried %d of %d bytes", sender, receiver, most, total)
}
