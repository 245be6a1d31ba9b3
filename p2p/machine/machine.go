package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// Machine is a protocol without input or output of its own. Its methods must not wait.
type Machine interface {
	// Receive takes a message and may keep its bytes. An error means that the message was ignored.
	Receive(from p2p.PeerID, message []byte) error
	// Tick says that Config.Tick has passed. Ticks that are missed during a stall are not made up for.
	Tick()
	// Output returns the effects of the inputs so far. It is called again until it returns none.
	Output() (Output, error)
}

// Output is a machine's effects, in the order in which they happen. Each may be absent.
type Output struct {
	Writes   *store.Batch // applied atomically and synced
	Messages []Message
	Then     func(ctx context.Context) error // runs on the machine's task, for example to answer clients
}

// Message is sent to a peer, or without loss to the node itself. Body must not be modified afterwards.
type Message struct {
	To   p2p.PeerID
	Body []byte
}

// Dropped reports that messages from or to a peer were lost, and why.
type Dropped struct {
	Peer p2p.PeerID
	Err  error
}

// Config configures a Runner. Name, Network and Peers are required.
type Config struct {
	Name    string      // of the protocol on the wire; see [ProtocolID]
	Network p2p.Network // libp2p.Network or simnet.Node
	Store   store.Store // may be nil if the machine never writes

	// Peers returns the address to dial, and false for a stranger, with whom no message is exchanged. Its
	// answers may change. It is called from several tasks and must not wait.
	Peers func(p2p.PeerID) (address string, known bool)

	Tick            time.Duration // the default is 100 ms
	MessageBytesMax int           // the same on all nodes; the default is 4 MiB and the limit 256 MiB
	Dropped         trace.Tracer[Dropped]
}

const messageBytesLimit = 256 << 20

func (c *Config) complete() error {
	c.Tick, c.MessageBytesMax = cmp.Or(c.Tick, 100*time.Millisecond), cmp.Or(c.MessageBytesMax, 4<<20)
	switch {
	case c.Name == "" || c.Network == nil || c.Peers == nil:
		return errors.New("machine: Config needs Name, Network and Peers")
	case c.Tick < 0:
		return fmt.Errorf("machine: Config.Tick is %v, must be positive", c.Tick)
	case c.MessageBytesMax < 0 || c.MessageBytesMax > messageBytesLimit:
		return fmt.Errorf("machine: Config.MessageBytesMax is %d, must be from 1 to %d", c.MessageBytesMax, messageBytesLimit)
	}
	if err := protocol(c.Name).Validate(); err != nil {
		return fmt.Errorf("machine: Config.Name: %w", err)
	}
	return nil
}
