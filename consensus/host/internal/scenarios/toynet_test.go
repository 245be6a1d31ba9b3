package scenarios_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// toyApp's payloads are "height/builder". The one at height changeAt adds member 4.
type toyApp struct {
	name     consensus.ID
	changeAt int
	applied  []string
	proofs   map[uint64][]byte
	faulty   []consensus.Member
	heads    [][][]byte
	deepest  int // ancestors
	calls    int // of Apply and Restore
	salt     string
	delay    time.Duration // of Apply
	judge    func(context.Context) error
}

func (a *toyApp) Prepare(ctx context.Context, _ uint64, room int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, room)
}

func (a *toyApp) Validate(context.Context, uint64, []byte) error { return nil }

func (a *toyApp) PrepareOn(_ context.Context, pending [][]byte, _ int) ([]byte, error) {
	return fmt.Appendf(nil, "%d/%s", len(a.applied)+len(pending)+1, a.name), nil
}

func toyAt(height int, payload []byte) bool {
	return bytes.HasPrefix(payload, fmt.Appendf(nil, "%d/", height))
}

func (a *toyApp) ValidateOn(ctx context.Context, pending [][]byte, payload []byte) error {
	a.deepest = max(a.deepest, len(pending))
	for i, p := range append(pending, payload) {
		if !toyAt(len(a.applied)+i+1, p) {
			return fmt.Errorf("%w: %q on %q after %d", host.ErrLocal, payload, pending, len(a.applied))
		}
	}
	if a.judge != nil {
		return a.judge(ctx)
	}
	return nil
}

func (a *toyApp) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	return bytes.Join(batches, []byte("+")), nil
}

func (a *toyApp) Prefer(_ context.Context, pending [][]byte) error {
	a.heads = append(a.heads, pending)
	return nil
}

func (a *toyApp) Apply(ctx context.Context, d consensus.Decided) (out consensus.Outcome, _ error) {
	if err := env.Sleep(ctx, a.delay); err != nil {
		return out, err
	}
	if int(d.Height) != len(a.applied)+1 {
		return out, fmt.Errorf("height %d after %d", d.Height, len(a.applied))
	}
	a.calls++
	a.applied, a.proofs[d.Height], a.faulty = append(a.applied, string(d.Payload)), d.Proof, append(a.faulty, d.Faulty...)
	out.State = a.at(len(a.applied)).State
	if len(a.applied) == a.changeAt {
		out.Members = toyMembers(5)
	}
	return out, nil
}

func (a *toyApp) at(height int) consensus.Snapshot {
	data := strings.Join(a.applied[:height], " ")
	return consensus.Snapshot{Height: uint64(height), State: []byte(a.salt + data), Data: []byte(data)}
}

func (a *toyApp) Snapshot(context.Context) (consensus.Snapshot, error) {
	return a.at(len(a.applied)), nil
}

func (a *toyApp) Restore(_ context.Context, s consensus.Snapshot) error {
	a.calls++
	a.applied = strings.Fields(string(s.Data))
	return nil
}

func toyID(i int) consensus.ID { return consensus.ID(fmt.Sprint("node", i)) }

func toyMembers(n int) (members []consensus.Member) {
	for i := range n {
		members = append(members, consensus.Member{ID: toyID(i), Weight: 1})
	}
	return members
}

// toySign returns signatures of 32 to 2,592 bytes, depending on the signer.
func toySign(id consensus.ID, content []byte) []byte {
	hash := chain.HashOf(append([]byte(id), content...))
	return bytes.Repeat(hash[:], []int{1, 3, 2, 81, 1}[id[len(id)-1]-'0'])
}

func toyVerify(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		if !bytes.Equal(c.Signature, toySign(c.Author, c.Content)) {
			bad = append(bad, i)
		}
	}
	return bad
}

// toyNet is four members and a fifth replica. The test's task carries their messages.
type toyNet struct {
	*require.Assertions
	ctx      context.Context
	protocol host.Protocol
	nodes    [5]*toyNode
	noFacts  func(from, to int) bool // the link loses facts
	cut      func(from, to int) bool // it loses everything
}

type toyNode struct {
	*host.Replica
	config  host.Config
	app     *toyApp
	disk    *simdisk.Disk
	machine *simnode.Node
	cursor  uint64
	blamed  []error
	events  []host.Event
}

func withToys(t *testing.T, p host.Protocol, test func(n *toyNet)) {
	t.Helper()
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		n := &toyNet{Assertions: require.New(t), ctx: ctx, protocol: p, cut: toyNever, noFacts: toyNever}
		for i := range n.nodes {
			id := toyID(i)
			x := &toyNode{
				app:  &toyApp{name: id, proofs: map[uint64][]byte{}},
				disk: simdisk.New(simdisk.Config{}), machine: simnode.New(ctx, string(id), simnode.Clock{}),
			}
			x.config = host.Config{
				Members: toyMembers(4), Self: id, App: x.app, Verify: toyVerify,
				Pace: consensus.Pacemaker{First: 50 * time.Millisecond}, Slots: host.Slots{Start: env.Now(ctx), Length: 50 * time.Millisecond},
				Sign:   func(content []byte) []byte { return toySign(id, content) },
				Blame:  func(_ context.Context, _ string, err error) { x.blamed = append(x.blamed, err) },
				Events: func(_ context.Context, e host.Event) { x.events = append(x.events, e) },
			}
			n.nodes[i] = x
		}
		test(n)
		n.crash(0, 1, 2, 3, 4)
		return nil
	}).Err)
}

func toyNever(int, int) bool { return false }

func toyApart(i int) func(int, int) bool {
	return func(from, to int) bool { return from == i || to == i }
}

func toyQueryOf[T any](n *toyNet, f func(*stm.Tx) T) T {
	v, err := stm.Query(n.ctx, f)
	n.NoError(err)
	return v
}

func (n *toyNet) crash(which ...int) {
	for _, i := range which {
		n.NoError(n.nodes[i].machine.Crash(n.ctx))
		n.NoError(n.nodes[i].disk.PowerLoss(n.ctx))
	}
}

// start cuts the power of replicas, and starts them with their present configurations.
func (n *toyNet) start(which ...int) {
	n.crash(which...)
	for _, i := range which {
		x := n.nodes[i]
		if _, persistent := x.config.App.(host.Persistent); !persistent {
			x.app.applied = nil
		}
		var err error
		x.config.Store, err = x.disk.Open(n.ctx)
		n.NoError(err)
		x.Replica, err = n.protocol.New(x.config)
		n.NoError(err)
		x.cursor, x.app.calls = 0, 0
		n.NoError(x.machine.Start(n.ctx, x.Run))
	}
	n.sleep(time.Millisecond)
}

func (n *toyNet) sleep(d time.Duration)    { n.NoError(env.Sleep(n.ctx, d)) }
func (n *toyNet) status(i int) host.Status { return toyQueryOf(n, n.nodes[i].Status) }
func (n *toyNet) ended(i int) error        { return toyQueryOf(n, n.nodes[i].machine.Err) }

func (n *toyNet) count(i int, kind host.EventKind) int {
	return len(slices.DeleteFunc(slices.Clone(n.nodes[i].events), func(e host.Event) bool { return e.Kind != kind }))
}

// run carries messages for so many delays of 10 ms.
func (n *toyNet) run(delays int) {
	for range delays {
		var sends []func(*stm.Tx) error
		for from := range n.nodes {
			sends = append(sends, n.collect(from)...)
		}
		for _, send := range sends {
			if err := stm.Do(n.ctx, send); !errors.Is(err, host.ErrStopped) {
				n.NoError(err)
			}
		}
		n.sleep(10 * time.Millisecond)
	}
}

func (n *toyNet) collect(from int) (sends []func(*stm.Tx) error) {
	a, peer := n.nodes[from], string(toyID(from))
	if !toyQueryOf(n, a.machine.Up) {
		return nil
	}
	type news struct {
		facts []host.Signed
		next  uint64
	}
	feed := toyQueryOf(n, func(tx *stm.Tx) (x news) { x.facts, x.next = a.Feed(tx, a.cursor); return x })
	a.cursor = feed.next
	for to, b := range n.nodes {
		direct := toyQueryOf(n, func(tx *stm.Tx) [][]byte { return a.Take(tx, toyID(to)) })
		if to == from || n.cut(from, to) || !toyQueryOf(n, b.machine.Up) {
			continue
		}
		decision, _ := a.Decision(n.ctx, toyQueryOf(n, b.Height)+1)
		missing, lost := toyQueryOf(n, b.Missing), n.noFacts(from, to)
		sends = append(sends, func(tx *stm.Tx) (err error) {
			for _, f := range feed.facts {
				if !lost && (f.Repeat || f.Origin == toyID(from)) {
					err = errors.Join(err, b.Receive(tx, peer, f.Raw))
				}
			}
			for _, hash := range missing {
				if body, ok := a.Body(tx, hash); ok {
					err = errors.Join(err, b.ReceiveBody(tx, peer, body))
				}
			}
			if decision != nil {
				err = errors.Join(err, b.ReceiveDecision(tx, peer, decision))
			}
			if len(direct) > 0 {
				err = errors.Join(err, b.Deliver(tx, toyID(from), direct...))
			}
			return err
		})
	}
	return sends
}

// reach runs until the replicas have applied a height, and checks that they agree and blame nobody.
func (n *toyNet) reach(height int, which ...int) {
	for _, i := range which {
		for delays := 0; len(n.nodes[i].app.applied) < height; delays++ {
			n.NoError(n.ended(i))
			if delays == 500 {
				n.FailNow("stalled", "replica %d: %s", i, n.status(i).Explain(nil))
			}
			n.run(1)
		}
		n.Equal(n.nodes[which[0]].app.applied[:height], n.nodes[i].app.applied[:height])
		n.Empty(n.nodes[i].blamed)
	}
}

func (n *toyNet) keys(i int, prefix string) (count int) {
	for _, err := range n.nodes[i].config.Store.Scan([]byte(prefix), []byte(prefix+"\xff")) {
		n.NoError(err)
		count++
	}
	return count
}
