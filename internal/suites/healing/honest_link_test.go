package healing

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// slowLink limits what a node receives from all its peers together. The simulated network only limits
// senders, which would slow the other validators too. The zero value has no limit.
type slowLink struct {
	perByte   time.Duration
	busyUntil time.Time
}

// slowNetwork puts the streams over which a node pulls blocks and votes on a slowLink. Chain-sync stays
// fast, as it does where bodies are far larger than their headers, which would be costly to simulate.
type slowNetwork struct {
	node.Network
	link *slowLink
}

func (n slowNetwork) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	stream, err := n.Network.Open(ctx, peer, protocol)
	carriesBlocks := strings.Contains(protocol, "/blockfetch/") || strings.Contains(protocol, "/consensus-")
	if err != nil || !carriesBlocks {
		return stream, err
	}
	return slowStream{Stream: stream, ctx: env.WithoutCancel(ctx), link: n.link}, nil
}

type slowStream struct {
	p2p.Stream
	ctx  context.Context // for the simulation's clock
	link *slowLink
}

func (s slowStream) isSlow() bool { return s.link.perByte > 0 }

func (s slowStream) Read(p []byte) (int, error) {
	const packetBytes = 128
	if s.isSlow() {
		p = p[:min(len(p), packetBytes)]
	}
	count, err := s.Stream.Read(p)
	if !s.isSlow() {
		return count, err
	}
	queued := max(s.link.busyUntil.Sub(env.Now(s.ctx)), 0)
	arrival := env.Now(s.ctx).Add(queued + time.Duration(count)*s.link.perByte)
	s.link.busyUntil = arrival
	for s.isSlow() && env.Now(s.ctx).Before(arrival) { // in steps, to notice that the link has recovered
		if err := env.Sleep(s.ctx, min(arrival.Sub(env.Now(s.ctx)), 250*time.Millisecond)); err != nil {
			return 0, err
		}
	}
	return count, err
}

// connectVictim puts a validator behind the link, and counts the states that it decodes.
func (n *honestNetwork) connectVictim(cfg *config) {
	cfg.Network = slowNetwork{cfg.Network, &n.link}
	decode := cfg.Decode
	cfg.Decode = func(from io.Reader, after chain.Block) (coin.State, error) {
		n.victimDecoded++
		return decode(from, after)
	}
}

// slowDownVictim makes one payment per slot, of which a validator's link carries only a part. It
// reports whether that validator has needed a snapshot to return.
func (n *honestNetwork) slowDownVictim() (tookSnapshot bool) {
	before := n.victimDecoded
	n.victimBlocks = map[chain.Tip]bool{}
	for range n.slowSlots() {
		payment := n.nextPayment()
		n.link.perByte = n.Slot * 100 / time.Duration(n.SlowPercent*len(payment))
		n.Submit(0, payment)
		n.Sleep(n.Slot)
		n.noteVictimBlocks()

		// A link on which the victim cannot even outrun its own blocks is a partition, which must end well before K blocks.
		isParted := n.entry.Traits.Forks && n.privateBlocks() >= max(n.K/2, n.K-10)
		if isParted || n.victimDecoded > before || n.victimNeedsPin() {
			break
		}
	}
	n.link.perByte = 0
	n.awaitVictim()
	return n.victimDecoded > before
}

// slowSlots returns for how long the link is slow at most.
func (n *honestNetwork) slowSlots() int {
	slots := 200
	if n.Retain == 0 { // nobody prunes, so there is nothing to wait for
		slots = 20
	}
	if !n.entry.Traits.Forks || n.entry.FinalityLags() { // a peer is blamed for votes that take 30 s
		slots = min(slots, int(20*time.Second/n.Slot))
	}
	return slots
}

// sharedHeight returns the height of the victim's newest block that node 0 has selected too. It takes
// a block that node 0 has pruned for shared only if the victim has not made it.
func (n *honestNetwork) sharedHeight() chain.BlockNo {
	ours := nodetest.Query(n, n.Node(victim).Selection).Fragment
	for i := ours.Len() - 1; i >= 0; i-- {
		h := ours.At(i)
		theirs, err := n.Node(0).Chain().At(n.Ctx, h.BlockNo())
		own := n.signed[position{node: victim, round: uint64(h.Slot()), step: stepForge}].body == h.Hash()
		if err == nil && theirs.Hash() == h.Hash() || err != nil && !own {
			return h.BlockNo()
		}
	}
	return ours.Anchor().BlockNo
}

// privateBlocks returns the length of the victim's fork. It reads the tip first, since a jump may come between the two.
func (n *honestNetwork) privateBlocks() int { return int(n.Height(victim)) - int(n.sharedHeight()) }

func (n *honestNetwork) noteVictimBlocks() {
	selected := nodetest.Query(n, n.Node(victim).Selection).Fragment
	for i := range selected.Len() {
		n.victimBlocks[selected.At(i).Tip()] = true
	}
}

// victimHadFork reports whether a warning of a deep fork names the victim, and the slow link has really
// left it with another block at the height of the warning node's final one.
func (n *honestNetwork) victimHadFork(e node.PeerEvent) bool {
	fork, ok := errors.AsType[*chainsync.DeepForkError](e.Err)
	if !ok || e.Peer != n.At[victim].ID {
		return false
	}
	for block := range n.victimBlocks {
		if block.BlockNo == fork.Final.BlockNo && block != fork.Final {
			return true
		}
	}
	return false
}

// awaitVictim waits until the victim has the block that node 0 has now, or a later one.
func (n *honestNetwork) awaitVictim() {
	goal := n.Height(0)
	n.await("the return of the validator on the slow link", func() bool {
		n.noteVictimBlocks()
		if n.entry.Traits.Forks && !n.entry.FinalityLags() { // a pin would hide this
			n.Less(n.privateBlocks(), n.K, "the validator makes its private fork final")
		}
		if !n.victimHasPin && n.victimNeedsPin() {
			n.Stop(victim)
			n.victimHasPin = true
			n.Start(victim)
			n.Reach(0, victim)
		}
		return n.sharedHeight() >= goal
	})
}

// victimNeedsPin reports whether the victim asks for a pin, and may: the manual allows that only if its
// final block is older than the trust period.
func (n *honestNetwork) victimNeedsPin() bool {
	final := nodetest.Query(n, n.Node(victim).Finalized)
	if env.Since(n.Ctx, n.Genesis.SlotStart(final.Point.Slot)) <= n.Period {
		return false
	}
	cause := nodetest.Query(n, func(tx *stm.Tx) string {
		pruned, _ := n.health[victim].Get(tx, health.Pruned)
		return pruned.Cause
	})
	return strings.Contains(cause, "the trust period is")
}
