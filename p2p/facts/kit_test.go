package facts

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// vote is a fact: somebody votes at a height. On the wire: author, height, padding, signature.
type vote struct {
	author byte
	height uint64
}

const headBytes, signatureBytes = 9, 64

var (
	errForm  = errors.New("no vote")
	errForge = errors.New("a forged vote")
	votes    = sign.Domain{Kind: "vote", Version: 1, Genesis: chain.HashOf([]byte("genesis"))}
)

func keyOf(author byte) sign.PrivateKey { return sign.KeyFromSeed([32]byte{author}) }

// cast signs a vote of at least some bytes.
func cast(author byte, height uint64, bytes int) Fact {
	content := binary.BigEndian.AppendUint64([]byte{author}, height)
	content = append(content, make([]byte, max(0, bytes-len(content)-signatureBytes))...)
	sig := votes.Sign(keyOf(author), content)
	return Of(append(content, sig...))
}

func parseVote(raw []byte) (vote, error) {
	if len(raw) < headBytes+signatureBytes {
		return vote{}, errForm
	}
	return vote{raw[0], binary.BigEndian.Uint64(raw[1:])}, nil
}

func verifyVotes(facts []Read[vote]) error {
	var b sign.Batch
	for _, f := range facts {
		at := len(f.Raw) - signatureBytes
		b.Add(votes, keyOf(f.Value.author).Public(), f.Raw[:at], f.Raw[at:])
	}
	if err := b.Verify(); err != nil {
		return fmt.Errorf("%w: %w", errForge, err)
	}
	return nil
}

// since is the filter "from this height on".
func since(height uint64) []byte { return binary.BigEndian.AppendUint64(nil, height) }

func matches(filter, fact []byte) bool {
	if len(filter) == 0 {
		return true
	}
	return len(filter) == 8 && len(fact) >= headBytes && binary.BigEndian.Uint64(fact[1:]) >= binary.BigEndian.Uint64(filter)
}

// node relays all votes that it has verified.
type node struct {
	pool *Pool
	took *stm.Var[[]vote]
}

func newNode(ctx context.Context, l Limits) *node {
	l.Match = matches
	p, err := NewPool(ctx, l)
	if err != nil {
		panic(err)
	}
	return &node{p, stm.NewVar[[]vote](nil)}
}

func (n *node) config() Config[vote] {
	return Config[vote]{
		Match:  matches,
		Parse:  parseVote,
		New:    func(tx *stm.Tx, _ p2p.PeerID, f Read[vote]) bool { return !n.pool.Known(tx, f.ID) },
		Verify: verifyVotes,
		Take: func(tx *stm.Tx, b Batch[vote]) error {
			for _, f := range b.Facts {
				n.pool.Add(tx, Normal, f.Fact)
				n.took.Set(tx, append(n.took.Get(tx)[:len(n.took.Get(tx)):len(n.took.Get(tx))], f.Value))
			}
			return nil
		},
	}
}

func (n *node) say(ctx context.Context, u Urgency, facts ...Fact) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		for _, f := range facts {
			n.pool.Add(tx, u, f)
		}
		return nil
	})
}

// hears waits until a node has taken some votes, and gives them.
func (n *node) hears(ctx context.Context, count int) ([]vote, error) {
	return stm.Query(ctx, func(tx *stm.Tx) []vote {
		tx.Check(len(n.took.Get(tx)) >= count)
		return n.took.Get(tx)
	})
}

var errEnough = errors.New("the test has seen enough")

// session is a Pull from a Serve, and how both ended.
type session struct{ pull, serve error }

// pulling runs sessions until watch returns: pulls[i] from sources[i], with a millisecond between them.
func pulling(ctx context.Context, watch func(ctx context.Context) error, wires ...pair) ([]session, error) {
	inner, cancel := env.WithCancelCause(ctx)
	ended := make([]session, len(wires))
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for i, w := range wires {
			a, b := simnet.NewLink(ctx, simnet.Config{Latency: time.Millisecond, WindowBytes: 64 << 10}).Pipe()
			s.Go("serve", func(context.Context) error {
				ended[i].serve = w.serve(inner, p2p.Conn{Peer: "client", Stream: b})
				return nil
			})
			s.Go("pull", func(context.Context) error {
				ended[i].pull = w.client.Pull(inner, p2p.Conn{Peer: p2p.PeerID(fmt.Sprint(i)), Stream: a})
				return nil
			})
		}
		err := watch(ctx)
		cancel(errEnough)
		return err
	})
	return ended, err
}

// pair is a session to be: who wants, and who has.
type pair struct {
	client *Client[vote]
	serve  func(ctx context.Context, c p2p.Conn) error
}

func client(cfg Config[vote]) *Client[vote] {
	c, err := NewClient(cfg)
	if err != nil {
		panic(err)
	}
	return c
}

func from(src Source) func(ctx context.Context, c p2p.Conn) error {
	return func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, src) }
}
