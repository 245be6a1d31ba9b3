package governor_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

var errDown = errors.New("down")

// rig is a governor and its network. A dial fails at an address that begins with "down", and lasts a
// day at one that begins with "slow".
type rig struct {
	*governor.Governor
	t      *testing.T
	ctx    context.Context
	ledger *peers.Ledger
	links  *stm.Var[[]p2p.PeerID]
	run    func()

	codes  []p2p.Code // of Disconnect
	events map[governor.Deed][]governor.Event
	times  map[governor.Deed][]time.Time
}

func (r *rig) Self() p2p.PeerID                  { return "self" }
func (r *rig) Connected(tx *stm.Tx) []p2p.PeerID { return r.links.Get(tx) }

func (r *rig) Connect(ctx context.Context, addr string) (p2p.PeerID, error) {
	if strings.HasPrefix(addr, "down") {
		return "", errDown
	}
	if strings.HasPrefix(addr, "slow") {
		return "", env.Sleep(ctx, 24*time.Hour)
	}
	id := peersharing.PeerOf(addr)
	r.links.Store(ctx, append(slices.Clip(r.links.Load(ctx)), id))
	return id, nil
}

func (r *rig) Disconnect(peer p2p.PeerID, code p2p.Code) {
	r.codes = append(r.codes, code)
	r.links.Store(r.ctx, slices.DeleteFunc(slices.Clone(r.links.Load(r.ctx)), func(id p2p.PeerID) bool { return id == peer }))
}

// after waits, and returns the peers that are connected then.
func (r *rig) after(d time.Duration) []p2p.PeerID {
	assert.NoError(r.t, env.Sleep(r.ctx, d))
	return r.links.Load(r.ctx)
}

func (r *rig) holds(is func(*stm.Tx, p2p.PeerID) bool, peer p2p.PeerID) bool {
	yes, err := stm.Query(r.ctx, func(tx *stm.Tx) bool { return is(tx, peer) })
	assert.NoError(r.t, err)
	return yes
}

// known returns each peer's address and source.
func (r *rig) known() (all []string) {
	list, err := stm.Query(r.ctx, r.Peers)
	assert.NoError(r.t, err)
	for _, p := range list {
		all = append(all, p.Addr+" from "+string(p.Source))
	}
	return all
}

// backsOff asserts that the pauses between deeds double from least to most, less up to a half.
func (r *rig) backsOff(deed governor.Deed, least, most time.Duration) {
	times, limit := r.times[deed], least
	for i := 1; i < len(times); i++ {
		assert.WithinRange(r.t, times[i], times[i-1].Add(limit/2), times[i-1].Add(limit), "%v %d", deed, i)
		limit = min(2*limit, most)
	}
	if last := len(times) - 1; assert.Greater(r.t, last, 20) {
		assert.NotEqual(r.t, times[last].Sub(times[last-1]), times[last-1].Sub(times[last-2]), "chance has no part")
	}
}

// govern runs a script in a simulation. The script starts the governor by calling run.
func govern(t *testing.T, cfg governor.Config, script func(*rig)) *rig {
	r := &rig{
		t: t, ledger: peers.NewLedger(peers.Config{}), links: stm.NewVar[[]p2p.PeerID](nil),
		events: map[governor.Deed][]governor.Event{}, times: map[governor.Deed][]time.Time{},
	}
	cfg.Network, cfg.Ledger = r, r.ledger
	cfg.Tracer = func(ctx context.Context, e governor.Event) {
		r.events[e.Do] = append(r.events[e.Do], e)
		r.times[e.Do] = append(r.times[e.Do], env.Now(ctx))
	}
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
			defer s.Stop()
			r.ctx, r.run = ctx, func() { s.Go("govern", r.Run) }
			if r.Governor, err = governor.New(ctx, cfg); err == nil {
				script(r)
			}
			return err
		})
	})
	assert.NoError(t, report.Err)
	return r
}

func TestNewNamesTheBadField(t *testing.T) {
	for _, c := range []struct {
		want  string
		spoil func(*governor.Config)
	}{
		{"Network", func(c *governor.Config) { c.Network = nil }},
		{"Ledger", func(c *governor.Config) { c.Ledger = nil }},
		{"Known:-1", func(c *governor.Config) { c.Known = -1 }},
		{"Established:-1", func(c *governor.Config) { c.Established = -1 }},
		{"Active:-1", func(c *governor.Config) { c.Active = -1 }},
		{"Churn:-1", func(c *governor.Config) { c.Churn = -1 }},
		{"RetryMin -1", func(c *governor.Config) { c.RetryMin = -1 }},
		{"RetryMax is 1ms and RetryMin 200ms", func(c *governor.Config) { c.RetryMax = time.Millisecond }},
	} {
		cfg := governor.Config{Network: new(rig), Ledger: peers.NewLedger(peers.Config{})}
		c.spoil(&cfg)
		_, err := governor.New(t.Context(), cfg)
		assert.ErrorContains(t, err, c.want)
	}
}

func TestUnreachableRootIsDialledAtGrowingPauses(t *testing.T) {
	for _, c := range []struct{ min, max, least, most time.Duration }{
		{0, 0, 200 * time.Millisecond, 10 * time.Second},
		{time.Minute, 0, time.Minute, time.Minute},
		{time.Second, 4 * time.Second, time.Second, 4 * time.Second},
	} {
		govern(t, governor.Config{Roots: []string{"down/root"}, RetryMin: c.min, RetryMax: c.max}, func(r *rig) {
			r.run()
			r.after(25 * c.most)
			r.backsOff(governor.Dial, c.least, c.most)
			want := governor.Event{Action: governor.Action{Do: governor.Dial, Peer: "root"}, Addr: "down/root", Err: errDown}
			assert.Contains(t, r.events[governor.Dial], want)
		})
	}
}

func TestBestPeerIsDialledUntilTheChurnOfAnHour(t *testing.T) {
	govern(t, governor.Config{Targets: governor.Targets{Known: 100, Established: 1}}, func(r *rig) {
		for i := range 10 {
			assert.NoError(t, r.Learn(r.ctx, "friend", fmt.Sprint(i)))
		}
		r.ledger.Credit(r.ctx, "7", 10)
		r.run()
		assert.Equal(t, []p2p.PeerID{"7"}, r.after(time.Hour-time.Second))
		assert.True(t, r.holds(r.Active, "7") && r.holds(r.Dialled, "7"))
		next := r.after(2 * time.Second)
		assert.Len(t, next, 1)
		assert.False(t, r.holds(r.Active, "7") || r.holds(r.Dialled, "7"))
		assert.Equal(t, next, r.after(time.Hour-2*time.Second))
		assert.Equal(t, []p2p.Code{p2p.CodeShutdown}, r.codes)
		assert.Equal(t, []governor.Event{{Action: governor.Action{Do: governor.Drop, Peer: "7"}}}, r.events[governor.Drop])
		assert.ErrorContains(t, r.events[governor.Ask][0].Err, "Config.Ask is nil")
	})
}

func TestRefusedRootIsDialledOnceItsBanEnds(t *testing.T) {
	govern(t, governor.Config{Roots: []string{"root"}}, func(r *rig) {
		r.ledger.Penalise(r.ctx, "root", peers.Slowness)
		r.run()
		assert.Empty(t, r.after(9*time.Minute))
		assert.Len(t, r.after(2*time.Minute), 1)
	})
}

func TestGuestIsKnownWhileItIsConnected(t *testing.T) {
	govern(t, governor.Config{Targets: governor.Targets{Active: 1}}, func(r *rig) {
		r.run()
		for _, guests := range [][]p2p.PeerID{{"a"}, {"a", "b"}, {"a"}, nil} { // "b" comes and goes without a deed
			r.links.Store(r.ctx, guests)
			r.after(time.Second)
			assert.Len(t, r.known(), len(guests))
			assert.Equal(t, len(guests) > 0, r.holds(r.Active, "a"))
			assert.False(t, r.holds(r.Dialled, "a") || r.holds(r.Active, "b"))
		}
	})
}

func TestAnswersAreRankedAndAskedForAtGrowingPauses(t *testing.T) {
	cfg := governor.Config{
		Targets: governor.Targets{Known: 100}, Roots: []string{"root"},
		Rank: func(addrs []string) []string { return strings.Fields(strings.ToLower(strings.Join(addrs, " "))) },
		Ask: func(_ context.Context, peer p2p.PeerID, most int) ([]string, error) {
			assert.Equal(t, p2p.PeerID("root"), peer)
			assert.Equal(t, peersharing.AddrsMax, most)
			return []string{"C", "SELF", "A", "B"}, nil
		},
	}
	govern(t, cfg, func(r *rig) {
		assert.NoError(t, r.Learn(r.ctx, "d", "D"))
		assert.NoError(t, r.Learn(r.ctx, "d", "self"))
		r.run()
		r.after(6 * time.Hour)
		r.backsOff(governor.Ask, time.Second, 15*time.Minute)
		assert.Equal(t, []string{"a from root", "b from root", "c from root", "d from d", "root from "}, r.known())
	})
}

func TestSlowDialOrQuestionIsNeitherRepeatedNorReportedAtAStop(t *testing.T) {
	asked := 0
	cfg := governor.Config{
		Targets: governor.Targets{Known: 100}, Roots: []string{"slow/a", "b"},
		Ask: func(ctx context.Context, _ p2p.PeerID, _ int) ([]string, error) {
			asked++
			return nil, env.Sleep(ctx, 24*time.Hour)
		},
	}
	r := govern(t, cfg, func(r *rig) {
		r.run()
		assert.Equal(t, []p2p.PeerID{"b"}, r.after(time.Hour))
		assert.True(t, r.holds(r.Dialled, "a"))
	})
	assert.Equal(t, 1, asked)
	assert.Empty(t, r.events[governor.Ask])
	assert.Equal(t, []governor.Event{{Action: governor.Action{Do: governor.Dial, Peer: "b"}, Addr: "b"}}, r.events[governor.Dial])
}
