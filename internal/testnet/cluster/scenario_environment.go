package cluster

import (
	"context"
	"strconv"
	"strings"
	"time"
)

// environment reads a step that only the simulator can take: delay, loss or clock.
func (s *Script) environment(v Value) (action, error) {
	if !s.target.Simulated {
		return nil, v.Errorf("needs --simulate: real nodes share this machine's network and clock")
	}
	switch v.Field {
	case "delay":
		d, err := v.durationIn(0, time.Minute)
		return func(_ context.Context, n Network) error { n.Simulation.delay = d; return nil }, err
	case "loss":
		percent, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(v.Text(), "%")), 64)
		if err != nil || !(percent >= 0 && percent < 100) || percent > 0 && !strings.HasSuffix(v.Text(), "%") {
			return nil, v.Errorf("%.40q: want a percentage below 100, such as 5%%", v.Text())
		}
		return func(_ context.Context, n Network) error { n.Simulation.loss = percent / 100; return nil }, nil
	}
	nodes, value, err := v.nodesAnd("skew")
	if err != nil {
		return nil, err
	}
	const year = 365 * 24 * time.Hour
	skew, err := value.durationIn(-year, year)
	if err != nil {
		return nil, err
	}
	return s.onNodes(nodes, func(n Network, _ context.Context, i int) error { n.Simulation.setSkew(i, skew); return nil })
}
