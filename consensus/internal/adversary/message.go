package adversary

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/internal/harness/campaign"
)

// view is a host.View in an epoch.
type view struct{ epoch, height, round uint64 }

// String leaves out the height of a protocol whose rounds go on across heights.
func (v view) String() string {
	if v.height == 0 {
		return fmt.Sprintf("epoch %d, round %d", v.epoch, v.round)
	}
	return fmt.Sprintf("height %d, round %d", v.height, v.round)
}

// message is a signed fact that the network has seen.
type message struct {
	wire.Fact
	wire.Description
	raw   []byte
	about chain.Hash // the last body whose hash occurs in its value; zero for a timeout or the like
	at    time.Duration

	addressee consensus.ID // if a correct author has sent it to one member only

	routed, received campaign.Set // nodes
}

func (m *message) view() view     { return view{m.Epoch, m.Height, m.Round} }
func (m *message) proposes() bool { return len(m.Bodies) > 0 }

// String leaves the author out.
func (m *message) String() string { return fmt.Sprintf("%s (%v) %v", m.Step, m.view(), m.Value) }

// archive holds all messages and bodies of a run.
type archive struct {
	format   wire.Messages
	messages []*message
	byRaw    map[string]*message
	bodies   map[chain.Hash][]byte
}

// parse returns the message with these bytes, or nil if they are malformed.
func (a *archive) parse(raw []byte) *message {
	if m := a.byRaw[string(raw)]; m != nil {
		return m
	}
	f, err := a.format.DecodeFact(raw)
	if err != nil {
		return nil
	}
	m := &message{Fact: f, Description: a.format.Describe(f), raw: raw}
	for rest := m.Encoded; len(rest) >= len(m.about); rest = rest[1:] {
		if a.bodies[chain.Hash(rest)] != nil {
			m.about = chain.Hash(rest)
		}
	}
	return m
}

// keep adds a message, and reports whether it is new.
func (a *archive) keep(m *message, now time.Duration) bool {
	if a.byRaw[string(m.raw)] != nil {
		return false
	}
	m.at, a.byRaw[string(m.raw)], a.messages = now, m, append(a.messages, m)
	return true
}

// recent returns the messages of about the last few rounds.
func (a *archive) recent() []*message { return a.messages[max(len(a.messages)-64, 0):] }

// sibling makes a body at the position of another, with a different payload.
func (a *archive) sibling(of chain.Hash, number int, invalid bool) (chain.Hash, bool) {
	b, err := a.format.DecodeBody(a.bodies[of])
	if err != nil || len(b.Payload) != payloadBytes {
		return of, false
	}
	b.Payload = append([]byte{b.Payload[0] + 1 + byte(number)}, b.Payload[1:]...)
	if invalid {
		b.Payload[invalidAt] = 1
	}
	return a.keepBody(b), true
}

func (a *archive) keepBody(b wire.Body) chain.Hash {
	raw := a.format.EncodeBody(b)
	hash := chain.HashOf(raw)
	a.bodies[hash] = raw
	return hash
}
