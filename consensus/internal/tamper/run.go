package tamper

import (
	"bytes"
	"context"
	"crypto/sha512"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

const (
	members = 4

	tick       = 100 * time.Millisecond
	ticksMax   = 100
	ticksAfter = 12 // the edit; they include one timeout
)

// Result describes a run.
type Result struct {
	Edited bool // the sender has sent the message that the Edit names
	Blamed bool // a receiver has refused a message of the sender
}

type node struct {
	*host.Replica
	id      consensus.ID
	cursor  uint64 // in its feed
	decided uint64 // the last height whose decision it has sent
}

type network struct {
	Result
	edit   Edit
	faulty consensus.ID
	sent   int // messages of the faulty member
	nodes  []*node
}

// Run returns an error if a replica panics. Under a Byzantine protocol it also does so if a correct
// replica stops, or if two of them disagree. The members of other protocols trust each other.
func Run(p host.Protocol, edit Edit) (Result, error) {
	n := &network{edit: edit, faulty: assure.ID(int(edit.Sender % members))}
	report := sim.Run(0, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			if err := n.start(ctx, scope, p); err != nil {
				return err
			}
			for left := ticksMax; left > 0; left-- {
				if err := errors.Join(env.Sleep(ctx, tick), n.exchange(ctx)); err != nil {
					return err
				}
				if n.Edited {
					left = min(left, ticksAfter)
				}
			}
			return nil
		})
	})
	return n.Result, report.Err
}

func (n *network) start(ctx context.Context, scope *registry.Scope, p host.Protocol) error {
	_, traits := p.Describe()
	decided := map[uint64][]byte{}
	for i := range members {
		c := n.config(i, env.Now(ctx))
		checked := traits.Byzantine && c.Self != n.faulty
		a := app{decided: decided, payload: []byte(c.Self)}
		if !checked {
			a.decided = map[uint64][]byte{}
		}
		c.App = a
		replica, err := p.New(c)
		if err != nil {
			return err
		}
		n.nodes = append(n.nodes, &node{Replica: replica, id: c.Self})
		err = scope.Daemon(ctx, string(c.Self), func(ctx context.Context, ready func()) error {
			ready()
			if err := replica.Run(ctx); checked || errors.As(err, new(*registry.PanicError)) {
				return err
			}
			return env.Sleep(ctx, 2*ticksMax*tick)
		})
		if err != nil {
			return fmt.Errorf("tamper: starting %s: %w", c.Self, err)
		}
	}
	return nil
}

func (n *network) config(member int, start time.Time) host.Config {
	id := assure.ID(member)
	c := host.Config{
		Self:   id,
		Keys:   assure.Keys(member),
		Store:  store.NewMemory(),
		Slots:  host.Slots{Start: start, Length: 5 * tick},
		Log:    host.LogConfig{Machine: machine{}},
		Sign:   func(content []byte) []byte { return signature(id, content) },
		Verify: n.verify,
		Blame:  func(context.Context, string, error) { n.Blamed = true },
	}
	for i := range members {
		c.Members = append(c.Members, consensus.Member{ID: assure.ID(i), Weight: 1})
	}
	return c
}

func signature(id consensus.ID, content []byte) []byte {
	sum := sha512.Sum512(append([]byte(id), content...))
	return sum[:]
}

func (n *network) verify(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		forged := c.Author != n.faulty && !bytes.Equal(c.Signature, signature(c.Author, c.Content))
		if forged || len(c.Signature) != sha512.Size {
			bad = append(bad, i)
		}
	}
	return bad
}
