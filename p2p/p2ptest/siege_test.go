package p2ptest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/advertise"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

const (
	oneWay     = 5 * time.Millisecond
	bandwidth  = 10 << 20 // bytes a second that the besieged node sends, over all connections together
	siegeLasts = 5 * time.Second
	factEvery  = 20 * time.Millisecond
	honest     = 3
	bodyBytes  = 1 << 20
	factsTake  = 100 * time.Microsecond // for what one fact sends to all
)

// siege is a node that serves honest peers while others attack it.
type siege struct {
	net      *simnet.Net
	hub      *simnet.Node
	ledger   *peers.Ledger
	sessions *peers.Sessions
	pool     *facts.Pool
	body     []byte
	late     time.Duration // the longest that a fact took to an honest peer
	heard    int
	most     int // sessions open at a time

	sent, taken int   // bytes that the hub has written to attackers, and read from them
	hoards      error // a session that has buffered more than package p2p says
}

// tapped counts what an attacker's stream carries, and looks at what the session buffers for it.
type tapped struct {
	p2p.Stream
	g     *siege
	p     *table.Protocol
	taken int
}

func (s *tapped) Read(p []byte) (int, error) {
	s.buffers(len(p), min(512+s.taken, max(16<<10, s.frame(table.Initiator))))
	n, err := s.Stream.Read(p)
	s.taken += n
	s.g.taken += n
	return n, err
}

// frame is the largest that one side may send.
func (s *tapped) frame(by table.Agency) (most int) {
	for _, st := range s.p.States {
		if st.Agency == by {
			most = max(most, 4+st.BytesMax)
		}
	}
	return most
}

func (s *tapped) buffers(bytes, most int) {
	if bytes > most && s.g.hoards == nil {
		s.g.hoards = fmt.Errorf("a session of %s that has taken %d bytes has a buffer of %d, at most %d", s.p.Name, s.taken, bytes, most)
	}
}

func (s *tapped) Write(p []byte) (int, error) {
	s.buffers(len(p), 32<<10+s.frame(table.Responder))
	n, err := s.Stream.Write(p)
	s.g.sent += n
	return n, err
}

// attacks are what a peer can do beside breaking a protocol once, which HostileSuite does. Those without a pause are in every protocol: see talks.
var attacks = floods(map[string]func(g *siege, ctx context.Context, n *simnet.Node) error{
	"reconnects and speaks garbage":  (*siege).storm,
	"opens streams and says nothing": (*siege).halfOpen,
	"asks for bodies without end":    (*siege).greedy,
	"asks for bodies and reads none": (*siege).slow,
	"repeats an honest conversation": (*siege).replay,
})

func (g *siege) Body(*stm.Tx, chain.Hash) ([]byte, bool) { return g.body, true }

// serve takes every stream and runs its protocol, one session of a kind for each peer.
func (g *siege) serve(ctx context.Context, s *registry.Scope) error {
	for {
		in, err := g.hub.Accept(ctx)
		if err != nil {
			return nil
		}
		s.Go("session", func(ctx context.Context) error {
			defer g.sessions.Enter(ctx, peers.Key{Peer: in.Peer, Protocol: in.Protocol}, in.Stream)()
			open, err := stm.Query(ctx, g.sessions.Open)
			g.most = max(g.most, len(open))
			c := p2p.Conn{Peer: in.Peer, Stream: in.Stream, Report: g.ledger.Report}
			if talk, ok := talks[in.Protocol]; ok {
				if attacks[string(in.Peer)] != nil {
					c.Stream = &tapped{Stream: in.Stream, g: g, p: talk.Protocol}
				}
				_ = talk.answer(g, ctx, c)
			} else {
				in.Stream.Reset(p2p.CodeViolation)
			}
			return err
		})
	}
}

// run lays siege by some attacks at once.
func (g *siege) run(ctx context.Context, by ...string) error {
	g.net, g.ledger, g.sessions, g.body = simnet.New(simnet.Config{Latency: oneWay}), peers.NewLedger(peers.Config{}), peers.NewSessions(), make([]byte, bodyBytes)
	refuse := func(p p2p.PeerID) bool {
		refused, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return g.ledger.Refused(tx, p) })
		return refused
	}
	var err error
	if g.pool, err = facts.NewPool(ctx, facts.Limits{}); err != nil {
		return err
	}
	if g.hub, err = g.net.Join(ctx, "hub", simnet.NodeConfig{Refuse: refuse, BytesPerSecond: bandwidth}); err != nil {
		return err
	}
	inner, cancel := env.WithTimeout(ctx, siegeLasts)
	defer cancel()
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("serve", func(context.Context) error {
			return ignore(registry.Run(inner, func(ctx context.Context, s *registry.Scope) error { return g.serve(ctx, s) }))
		})
		s.Go("enforce", func(context.Context) error { _ = g.ledger.Enforce(inner, g.hub.Disconnect); return nil })
		for i := range honest {
			s.Go("honest", func(context.Context) error { return g.follow(inner, p2p.PeerID(fmt.Sprint("honest ", i))) })
		}
		for _, name := range by {
			s.Go("attacker", func(context.Context) error {
				n, err := g.net.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
				for err == nil && inner.Err() == nil {
					if _, e := n.Connect(inner, "hub"); e == nil {
						_ = attacks[name](g, inner, n)
					}
					err = ignore(env.Sleep(inner, time.Millisecond))
				}
				return err
			})
		}
		return g.speak(inner)
	})
}

func ignore(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

// speak says a fact now and then, whose bytes are the time.
func (g *siege) speak(ctx context.Context) error {
	for {
		if err := env.Sleep(ctx, factEvery); err != nil {
			return ignore(err)
		}
		f := facts.Of([]byte(env.Now(ctx).Format(time.RFC3339Nano)))
		if err := stm.Do(ctx, func(tx *stm.Tx) error { g.pool.Add(tx, facts.Urgent, f); return nil }); err != nil {
			return ignore(err)
		}
	}
}

// follow is an honest peer: it hears facts, and would fail if its session ended before the siege.
func (g *siege) follow(ctx context.Context, id p2p.PeerID) error {
	n, err := g.net.Join(ctx, id, simnet.NodeConfig{})
	if err != nil {
		return err
	}
	if _, err = n.Connect(ctx, "hub"); err != nil {
		return err
	}
	c, err := facts.NewClient(facts.Config[time.Time]{
		Parse:  func(raw []byte) (time.Time, error) { return time.Parse(time.RFC3339Nano, string(raw)) },
		Verify: func([]facts.Read[time.Time]) error { return nil },
		Take: func(tx *stm.Tx, b facts.Batch[time.Time]) error {
			now := env.Time(tx)
			tx.OnCommit(func() {
				for _, f := range b.Facts {
					g.heard, g.late = g.heard+1, max(g.late, now.Sub(f.Value))
				}
			})
			return nil
		},
	})
	if err != nil {
		return err
	}
	st, err := n.Open(ctx, "hub", facts.Protocol().ID())
	if err != nil {
		return err
	}
	if err := c.Pull(ctx, p2p.Conn{Peer: "hub", Stream: st}); ctx.Err() == nil {
		return fmt.Errorf("%s was let down: %w", id, err)
	}
	return nil
}

func (g *siege) storm(ctx context.Context, n *simnet.Node) error {
	st, err := n.Open(ctx, "hub", keepalive.Protocol().ID())
	if err != nil {
		return err
	}
	_, _ = st.Write(bytes.Repeat([]byte{0xa5}, 1000))
	_, err = st.Read(make([]byte, 1))
	n.Disconnect("hub", 0)
	return err
}

func (g *siege) halfOpen(ctx context.Context, n *simnet.Node) error {
	for _, id := range append(slices.Sorted(maps.Keys(talks)), "/nobody/1") {
		for range 5 {
			if _, err := n.Open(ctx, "hub", id); err != nil {
				return err
			}
		}
	}
	return env.Sleep(ctx, 100*time.Millisecond)
}

// wanted asks for 64 bodies.
func wanted() []byte {
	return p2ptest.FrameOf(&advertise.MsgRequest{IDs: make([]chain.Hash, advertise.RequestMax)})
}

func (g *siege) greedy(ctx context.Context, n *simnet.Node) error {
	st, err := n.Open(ctx, "hub", advertise.Protocol().ID())
	if err != nil {
		return err
	}
	for { // it cannot know where an answer ends, so it asks as soon as it has read as much as there is in one
		if _, err := st.Write(wanted()); err != nil {
			return err
		}
		size := int64(advertise.RequestMax*len(p2ptest.FrameOf(&advertise.MsgBody{Body: g.body})) + len(p2ptest.FrameOf(&advertise.MsgEnd{})))
		if _, err := io.CopyN(io.Discard, st, size); err != nil {
			return err
		}
	}
}

func (g *siege) slow(ctx context.Context, n *simnet.Node) error {
	st, err := n.Open(ctx, "hub", advertise.Protocol().ID())
	if err != nil {
		return err
	}
	_, err = st.Write(wanted())
	return errors.Join(err, env.Sleep(ctx, time.Hour))
}

func (g *siege) replay(ctx context.Context, n *simnet.Node) error {
	st, err := n.Open(ctx, "hub", facts.Protocol().ID())
	if err != nil {
		return err
	}
	begin, grant := p2ptest.FrameOf(&facts.MsgBegin{}), p2ptest.FrameOf(&facts.MsgGrant{Facts: 1, Bytes: 100})
	for _, b := range [][]byte{begin, grant, grant, grant, begin} { // the answers are not waited for
		if _, err := st.Write(b); err != nil {
			return err
		}
	}
	_, err = io.Copy(io.Discard, st)
	return err
}

// bill schedules a siege at random, and shares out the process's time: a step's is its task's, with what that does to the simulated network.
type bill struct {
	*rand.Rand
	clock           env.Clock // the real one
	at              time.Duration
	by              *time.Duration // whose step it is
	node, attackers time.Duration  // node and honest peers
}

func newBill(seed uint64) *bill {
	b := &bill{Rand: rand.New(rand.NewPCG(seed, 0)), clock: env.ClockOf(context.Background())}
	b.by, b.at = &b.node, b.clock.Elapsed()
	return b
}

// Pick implements sim.Scheduler.
func (b *bill) Pick(ready []*sim.Task, _ int) int {
	now, i := b.clock.Elapsed(), b.IntN(len(ready))
	*b.by += now - b.at
	b.by, b.at = &b.node, now
	for t := ready[i]; t != nil; t = t.Parent() {
		if t.Name() == "attacker" {
			b.by = &b.attackers
		}
	}
	return i
}

// price is what a siege cost.
type price struct {
	name string
	g    *siege
	*bill
	allocs uint64 // of all together
}

// prices are those of several sieges, the first without attackers. Of runs of the same one in a row that counts which cost the node least.
type prices []price

// of runs a siege.
func (ps *prices) of(g *siege, seed uint64, by []string) *sim.Report {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	p := price{name: title(by), g: g, bill: newBill(seed)}
	rep := sim.Run(seed, func(ctx context.Context) error { return g.run(ctx, by...) }, sim.With(p.bill))
	runtime.ReadMemStats(&after)
	p.allocs = after.Mallocs - before.Mallocs
	if last := len(*ps) - 1; last < 0 || (*ps)[last].name != p.name {
		*ps = append(*ps, p)
	} else if p.node < (*ps)[last].node {
		(*ps)[last] = p
	}
	return rep
}

// String is a table of what each costs more than the first, a second.
func (ps prices) String() string {
	const lasted = int(siegeLasts / time.Second)
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "attackers send\tare sent\tsessions\tnode µs\tattackers µs\tallocations\t  what the peer does for a second\t")
	for _, p := range ps[1:] {
		fmt.Fprintf(w, "%d B\t%d B\t%d\t%d\t%d\t%d\t  %s\t\n", p.g.taken/lasted, p.g.sent/lasted, p.g.most,
			int((p.node-ps[0].node).Microseconds())/lasted, int(p.attackers.Microseconds())/lasted, (int(p.allocs)-int(ps[0].allocs))/lasted, p.name)
	}
	_ = w.Flush()
	return b.String()
}

func title(by []string) string {
	switch len(by) {
	case 0:
		return "nothing"
	case 1:
		return by[0]
	}
	return "all of these at once"
}

// Under each attack, and under all at once, every honest session lives, and every fact reaches every honest peer. It waits for one turn of 16 KiB of each
// stream that takes much, of which an attacker has one, and for nothing else. Sessions stay one a peer and protocol, and
// none buffers more than package p2p says. With go test -v it prints what each attack costs.
func TestSiege(t *testing.T) {
	long.SkipUnlessWide(t)
	names, runs := slices.Sorted(maps.Keys(attacks)), uint64(long.N(1, 200))
	if testing.Verbose() {
		runs = max(runs, 3)
	}
	var costs prices
	sieges := [][]string{nil, names}
	for _, name := range names {
		if testing.Verbose() || !strings.HasSuffix(name, "without a pause") { // those cost a node little: together will do
			sieges = append(sieges, []string{name})
		}
	}
	for _, by := range sieges {
		greedy := 0
		for _, name := range by {
			if strings.Contains(name, "bodies") {
				greedy++
			}
		}
		t.Run(title(by), func(t *testing.T) {
			for seed := range runs {
				var g siege
				rep := costs.of(&g, seed, by)
				require.NoError(t, rep.Err, "seed %d", seed)
				t.Logf("%d facts heard, after %v at most; %d sessions at a time", g.heard, g.late, g.most)
				require.Greater(t, g.heard, honest*int(siegeLasts/factEvery)*9/10)
				require.LessOrEqual(t, g.late, oneWay+time.Duration(greedy)*16<<10*time.Second/bandwidth+factsTake)
				require.LessOrEqual(t, g.most, honest+len(by)*(len(talks)+1))
				require.NoError(t, g.hoards)
			}
		})
	}
	t.Logf("what the attacks cost, beyond a siege without any:\n%s", costs)
}
