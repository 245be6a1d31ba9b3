package machine_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

var errBroke = errors.New("broke")

// scripted is a machine that gives the outputs of a list, and remembers its inputs.
type scripted struct {
	outputs  []machine.Output
	err      error // of Output, after the list
	received [][]byte
	senders  []p2p.PeerID
	ticked   func()
}

// Receive ignores the message "bad".
func (m *scripted) Receive(from p2p.PeerID, message []byte) error {
	if string(message) == "bad" {
		return errBroke
	}
	m.received = append(m.received, message)
	m.senders = append(m.senders, from)
	return nil
}

func (m *scripted) Tick() {
	if m.ticked != nil {
		m.ticked()
	}
}

func (m *scripted) Output() (machine.Output, error) {
	if len(m.outputs) == 0 {
		return machine.Output{}, m.err
	}
	out := m.outputs[0]
	m.outputs = m.outputs[1:]
	return out, nil
}

// rig has a scripted machine on the node "a". The test plays the node "b" by hand.
type rig struct {
	*assert.Assertions
	scripted
	ctx     context.Context
	scope   *registry.Scope
	config  machine.Config
	b       *simnet.Node
	book    map[p2p.PeerID]string // the addresses of the known peers
	dropped []machine.Dropped
	runner  *machine.Runner
	task    *registry.Task[error] // its value is the error of Run
}

func withRig(t *testing.T, script func(r *rig)) { withSeededRig(t, 1, script) }

func withSeededRig(t *testing.T, seed uint64, script func(r *rig), options ...sim.Option) {
	require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			net := simnet.New(simnet.Config{})
			a, errA := net.Join(ctx, "a", simnet.NodeConfig{})
			b, errB := net.Join(ctx, "b", simnet.NodeConfig{})
			r := &rig{Assertions: assert.New(t), ctx: ctx, scope: s, b: b, book: map[p2p.PeerID]string{"b": "b"}}
			r.config = machine.Config{
				Name: "scripted", Network: a,
				Peers:   func(id p2p.PeerID) (string, bool) { return r.book[id], r.book[id] != "" },
				Dropped: func(_ context.Context, d machine.Dropped) { r.dropped = append(r.dropped, d) },
			}
			script(r)
			return errors.Join(errA, errB)
		})
	}, options...).Err)
}

func (r *rig) start() {
	var err error
	r.runner, err = machine.New(r.config, &r.scripted)
	r.NoError(err)
	r.task = registry.Fork(r.scope, "a", func(ctx context.Context) (error, error) { return r.runner.Run(ctx), nil })
}

// end waits for the error of Run.
func (r *rig) end() error {
	ctx, cancel := env.WithTimeout(r.ctx, time.Second)
	defer cancel()
	ended, err := r.task.Wait(ctx)
	r.NoError(err)
	return ended
}

func (r *rig) sleep(d time.Duration) { r.NoError(env.Sleep(r.ctx, d)) }

// send has the machine send some messages in one output, and lets them travel.
func (r *rig) send(to p2p.PeerID, bodies ...[]byte) {
	r.NoError(r.runner.Do(r.ctx, func() error {
		var out machine.Output
		for _, body := range bodies {
			out.Messages = append(out.Messages, machine.Message{To: to, Body: body})
		}
		r.outputs = append(r.outputs, out)
		return nil
	}))
	r.sleep(time.Millisecond)
}

// open returns a stream from b to a, on which it has written some bytes.
func (r *rig) open(protocol string, bytes []byte) p2p.Stream {
	_, err := r.b.Connect(r.ctx, "a")
	r.NoError(err)
	stream, err := r.b.Open(r.ctx, "a", protocol)
	r.NoError(err)
	_, _ = stream.Write(bytes) // a may have refused the stream by now
	r.sleep(time.Millisecond)
	return stream
}

// reported checks the only report of a loss since the last call.
func (r *rig) reported(peer p2p.PeerID, text string) {
	if r.Len(r.dropped, 1, text) {
		r.Equal(peer, r.dropped[0].Peer)
		r.ErrorContains(r.dropped[0].Err, text)
	}
	r.dropped = nil
}
