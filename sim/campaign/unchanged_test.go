package campaign_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/sim/history"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/sim/view"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const markup = "</script><img src=x>\x1b[2J\r"

// Each of these String methods would change the run, hang it or end the process.
type (
	transacting struct{ load func() }
	locking     struct{ mu *sync.Mutex }
	cyclic      struct{ Next *cyclic }
	sorting     []int
	panicking   int
	shouting    int
)

//lint:ignore SA5007 a report must never call it
func (v *cyclic) String() string { return v.Next.String() }

func (v transacting) String() string { v.load(); return "" }
func (v locking) String() string     { v.mu.Lock(); return "" }
func (v sorting) String() string     { slices.Sort(v); return "" }
func (panicking) String() string     { panic("no text") }
func (shouting) String() string      { return strings.Repeat(markup, 1000) }

// hostile is a message of a table of its own, and an input of a history. Only Number is sent.
type hostile struct {
	Number byte
	Markup string
	Order  sorting
	Values []any
}

func (*hostile) Tag() byte                           { return 0 }
func (m *hostile) AppendTo(b []byte) ([]byte, error) { return append(b, m.Number), nil }
func (*hostile) ParseFrom([]byte) error              { return nil }

func newHostile(ctx context.Context, number int) *hostile {
	v, loop, held := stm.NewVar(0), &cyclic{}, new(sync.Mutex)
	loop.Next = loop
	held.Lock()
	values := []any{transacting{func() { v.Load(ctx) }}, locking{held}, loop, panicking(0), shouting(0), make([]byte, 1<<16)}
	first := number % len(values) // a line has no room for all
	return &hostile{byte(number), markup, sorting{2, 1}, slices.Concat(values[first:], values[:first])}
}

// hostileScenario stores and sends hostile values under faults. Its history fails at request 12.
func hostileScenario(ctx context.Context) error {
	protocol := &table.Protocol{
		Name: "hostile", Version: 1, Initial: "Open",
		States:   []table.State{{Name: "Open", Agency: table.Initiator, BytesMax: 2, Timeout: table.Forever}, {Name: "Done"}},
		Messages: []table.MessageSpec{{Name: "Tell", From: []table.StateID{"Open"}, To: "Done", New: table.New[hostile]}},
	}
	h := history.New()
	nodes := make([]campaign.Node, 2)
	tell := func(ctx context.Context, n campaign.Node, m *hostile) error {
		var b store.Batch
		b.Put([]byte(markup), []byte{m.Number})
		if _, err := n.Store.Apply(ctx, &b, store.Written); err != nil {
			return err
		}
		stream, err := n.Network.Open(ctx, n.Neighbours[0], protocol.ID())
		if err != nil {
			return err
		}
		s := p2p.NewSession(ctx, protocol, table.Initiator, p2p.Conn{Stream: stream})
		return errors.Join(s.Send(m), s.Close(time.Second))
	}
	serve := func(ctx context.Context, c p2p.Conn) error {
		s := p2p.NewSession(ctx, protocol, table.Responder, c)
		_, err := s.Recv()
		return errors.Join(err, s.Close(time.Second))
	}
	system := campaign.System{
		Run: func(ctx context.Context, n campaign.Node) error {
			nodes[n.Index] = n
			return mesh.Run(ctx, mesh.Config{Network: n.Network, Dial: []string{string(n.Neighbours[0])},
				Sessions: []mesh.Session{{Protocol: protocol, Serve: serve, ServeMax: 8}}})
		},
		Request: func(ctx context.Context, node, number int) {
			m := newHostile(ctx, number)
			_ = h.Do(ctx, node, m, func(ctx context.Context) (any, error) {
				_ = tell(ctx, nodes[node], m) // a fault may prevent it
				return m.Order[0], nil
			})
		},
		Always: func(*stm.Tx) error { return nil },
	}
	c := campaign.Campaign{Timeout: time.Second, Sizes: []int{2}, Episodes: 1, New: func(context.Context, int) campaign.System { return system }}
	c.Faults = campaign.Crashes | campaign.ClockSkew | campaign.DiskStalls
	if err := c.Run(ctx); err != nil {
		return err
	}
	err := h.Check(ctx, porcupine.Model{
		Init:              func() any { return 0 },
		Step:              func(state, in, out any) (bool, any) { return in.(*hostile).Number != 12 || out != 2, state },
		DescribeOperation: func(in, _ any) string { return fmt.Sprint(in) },
	})
	if err != nil {
		return fmt.Errorf("%s: %w", markup, err)
	}
	return nil
}

// The hashes and the replay line were taken from a simulator whose record had none of these values.
func TestExplainingChangesNoRun(t *testing.T) {
	var hashes []uint64
	for seed := range uint64(3) {
		plain, recorded := sim.Run(seed, hostileScenario), sim.Run(seed, hostileScenario, sim.Record())
		require.EqualError(t, plain.Err, markup+": history: no single copy could have answered so")
		require.Equal(t, plain.Err, recorded.Err)
		require.Equal(t, plain.Hash, recorded.Hash)
		require.Equal(t, recorded.Record, sim.Run(seed, hostileScenario, sim.Record()).Record)
		hashes = append(hashes, plain.Hash)
	}
	_, line, _ := strings.Cut(simtest.Finds(t, hostileScenario, simtest.Replays(5)), "SIM_REPLAY=")
	line, _, _ = strings.Cut(line, " go test")
	require.Equal(t, "[42ce37b1b35317de c8b16f588d41392e 8d58fb5ac5a7754c] '1 ;;-'", fmt.Sprintf("%x %s", hashes, line))
}

func TestHostileValuesStayText(t *testing.T) {
	report := simtest.Finds(t, hostileScenario, simtest.Replays(5))
	require.Contains(t, report, `Tell {Number:12 Markup:"</script><img src=x>\x1b[2J\r" Order:[2 1]`)
	require.False(t, strings.ContainsFunc(report, func(r rune) bool { return r != '\n' && unicode.IsControl(r) }), report)
	require.Less(t, len(report), 20_000)

	var html strings.Builder
	require.NoError(t, view.Page{Run: sim.Run(1, hostileScenario, sim.Record())}.HTML(&html))
	require.True(t, strings.Contains(html.String(), "Markup:&#34;&lt;/script&gt;&lt;img"), "the page lacks the contents")
	require.False(t, strings.Contains(html.String(), "<img"), "the page has a user's markup")
}
