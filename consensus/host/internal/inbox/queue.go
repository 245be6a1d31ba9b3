package inbox

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
)

// Kind says what an Input holds.
type Kind uint8

// The kinds of input.
const (
	Fact Kind = iota
	Body
	Decision
	Direct // its peer is a member's ID
)

// Input is something unchecked from a peer.
type Input struct {
	Kind     Kind
	Peer     string
	Member   consensus.ID // that the sender of a Decision has proved to be, if any
	Raw      []byte
	Hash     *chain.Hash     // of a Body, if the transport has checked it
	Bodies   [][]byte        // that came with a Fact
	Messages []Message       // of Direct
	Height   uint64          // of a Decision, if Refusal is set
	Refusal  *stm.Var[error] // gets the reason for refusing a Decision, in place of blame for the peer

	Following [][]byte // the decisions after that of Height; the transport holds and bounds them
}

// Message is a direct message.
type Message struct {
	Tag     byte
	Number  uint64
	Raw     []byte
	Decoded any
}

// MessageHeadBytes is the encoded size of a message's tag and number.
const MessageHeadBytes = 1 + 8

func (in Input) size() int {
	n := len(in.Raw)
	for _, b := range in.Bodies {
		n += len(b)
	}
	for _, m := range in.Messages {
		n += len(m.Raw) + MessageHeadBytes
	}
	return n
}

// peerQueue is the waiting input of one peer, as an immutable list with the newest first.
type peerQueue struct {
	newest       *queuedInput
	count, bytes int
}

type queuedInput struct {
	Input
	older *queuedInput
}

const peerQueueMax = 256

// Queue is the input that the host has not taken yet.
type Queue struct {
	peers        *stm.Var[Arrivals]
	peerBytesMax int
}

// Arrivals is the content of a Queue, by peer.
type Arrivals []peerQueue

// NewQueue returns an empty queue. A peer may add to it while it has less than peerBytesMax there.
func NewQueue(label string, peerBytesMax int) Queue {
	return Queue{stm.NewVar[Arrivals](nil).Label(label), peerBytesMax}
}

// Put adds input, or returns stm.ErrRetry if its peer has no room.
func (q Queue) Put(tx *stm.Tx, in Input) error {
	was := q.peers.Get(tx)
	peers := append(make(Arrivals, 0, len(was)+1), was...)
	i := slices.IndexFunc(peers, func(p peerQueue) bool { return p.newest.Peer == in.Peer })
	if i < 0 {
		i, peers = len(peers), append(peers, peerQueue{})
	}
	p := peers[i]
	if p.count >= peerQueueMax || p.bytes >= q.peerBytesMax {
		return stm.ErrRetry
	}
	peers[i] = peerQueue{&queuedInput{in, p.newest}, p.count + 1, p.bytes + in.size()}
	q.peers.Set(tx, peers)
	return nil
}

// Take empties the queue. It does not wait.
func (q Queue) Take(tx *stm.Tx) Arrivals {
	all := q.peers.Get(tx)
	if len(all) > 0 {
		q.peers.Set(tx, nil)
	}
	return all
}
