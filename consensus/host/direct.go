package host

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

// A direct message is a tag, a number in 8 bytes, and the content.
const (
	directRules   = iota // the epoch, and a message of Family.Direct
	directAsk            // a height whose decision is wanted
	directVouch          // a height and its decision, which has no proof
	directRequest        // 0, and a request for the RequestPool

	outboxItemsMax = 1024
)

func directHeader(tag byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tag}, number)
}

// decodeDirect returns an error for a message that is malformed, too long, or of a kind that the
// protocol does not use.
func (d *factDriver) decodeDirect(raw []byte) (m inbox.Message, err error) {
	if len(raw) < inbox.MessageHeadBytes {
		return m, fmt.Errorf("%w: direct message of %d bytes, the least is %d", ErrMessage, len(raw), inbox.MessageHeadBytes)
	}
	m = inbox.Message{Tag: raw[0], Number: binary.BigEndian.Uint64(raw[1:]), Raw: raw[inbox.MessageHeadBytes:]}
	limit := d.config.Limits.FactBytes
	if m.Tag == directVouch || m.Tag == directRequest { // these carry payloads
		limit = inbox.MessageHeadBytes + decisions.BytesMax
	}
	// Members ask and vouch only where decisions have no proof.
	catchesUp := (m.Tag == directAsk || m.Tag == directVouch) && d.family.proves == nil
	switch {
	case len(raw) > limit:
		return m, fmt.Errorf("%w: direct message of %d bytes, limit is %d", ErrRefused, len(raw), limit)
	case m.Tag == directRules && d.family.direct != nil:
		if m.Decoded, err = d.family.direct.Decode(m.Raw); err != nil {
			return m, wire.Malformed(err)
		}
	case m.Tag == directRequest && d.traits.TimesRequests:
	case catchesUp:
	default:
		return m, fmt.Errorf("%w: %s has no direct message of kind %d", ErrMessage, d.name, m.Tag)
	}
	return m, nil
}

func (d *factDriver) deliver(tx *stm.Tx, from consensus.ID, messages [][]byte) error {
	in := inbox.Input{Kind: inbox.Direct, Peer: string(from)}
	for _, raw := range messages {
		m, err := d.decodeDirect(raw)
		if err != nil {
			return err
		}
		in.Messages = append(in.Messages, m)
	}
	return d.enqueue(tx, in)
}

// messenger carries the direct messages of an epoch between members and the components that they are for.
type messenger struct {
	family   *family
	config   *Config
	epoch    *Epoch
	log      *decisions.Log
	decision func(ctx context.Context, height uint64) ([]byte, error)
	decider  *decider
	rules    *rulesQueue
	requests *requestTimer
	early    *inbox.Early
	report   *reporter

	letters []letter
}

// takeLetters returns what has been sent since the last call.
func (s *messenger) takeLetters() (letters []letter) {
	letters, s.letters = s.letters, nil
	return letters
}

// receive passes a peer's direct messages to the components that they are for. It drops the others
// without blame, since the sender may be in another epoch, with other members.
func (s *messenger) receive(ctx context.Context, in inbox.Input) {
	from, isMember := s.log.Tip().Members().Index(consensus.ID(in.Peer))
	answered := false
	for _, m := range in.Messages {
		switch {
		case !isMember:
			s.report.Stats.Dropped++
		case m.Tag == directRules && m.Number == s.epoch.signed():
			s.rules.postFrom(rule.Peer(from), m.Decoded)
		case m.Tag == directRules && m.Number == s.epoch.signed()+1:
			// The sender has applied a change of members first. Keep the message for the next table.
			alone := inbox.Input{Kind: inbox.Direct, Peer: in.Peer, Messages: []inbox.Message{m}}
			s.early.Hold(gate.Position{Epoch: m.Number}, inbox.Item{Input: alone})
		case m.Tag == directAsk && !answered:
			// An input may hold many questions, and gets at most one decision in return.
			answered = true
			if raw, err := s.decision(ctx, m.Number); err == nil { // a failed store ends Run by itself
				s.mail(rule.Peer(from), append(directHeader(directVouch, m.Number), raw...))
			}
		case m.Tag == directVouch && s.awaitsDecision(m.Number):
			s.decider.countVoucher(from, m.Raw)
		case m.Tag == directRequest && s.takesRequest(m.Raw):
			s.requests.receive(ctx, consensus.ID(in.Peer), m.Raw)
		default:
			s.report.Stats.Dropped++
		}
	}
}

// awaitsDecision reports whether a height is the next one and still undecided. Once its decision
// is known, it must not change until it is applied.
func (s *messenger) awaitsDecision(height uint64) bool {
	return height == s.log.Height()+1 && !s.decider.decided()
}

// takesRequest reports whether this replica times requests, and a body could hold this one.
func (s *messenger) takesRequest(raw []byte) bool {
	return s.requests != nil && len(raw) <= s.config.Limits.BodyBytes
}

// send takes a direct message of the rules. A replica that does not vote runs the rules too, but
// sends nothing to others. A message that peers would refuse is an ErrConfig.
func (s *messenger) send(m rule.Message) error {
	if s.family.direct == nil {
		return fmt.Errorf("%w: %s sent a %T, which is in neither Family.Facts nor Family.Direct",
			ErrConfig, s.family.name, m.Body)
	}
	raw := s.family.direct.Append(directHeader(directRules, s.epoch.signed()), m.Body)
	switch e := s.epoch; {
	case len(raw) > s.config.Limits.FactBytes:
		return fmt.Errorf("%w: a %T has %d bytes, Limits.FactBytes is %d",
			ErrConfig, m.Body, len(raw), s.config.Limits.FactBytes)
	case m.To == e.Self:
		s.rules.postFrom(e.Self, m.Body)
	case e.Voting():
		s.mail(m.To, raw)
	}
	return nil
}

// askMembers asks for the next decision of a protocol without proofs.
func (s *messenger) askMembers() {
	if s.family.proves == nil {
		s.mail(rule.All, directHeader(directAsk, s.log.Height()+1))
	}
}

// letter is a direct message on its way to an outbox.
type letter struct {
	to  consensus.ID
	raw []byte
}

// mail queues a letter for one member or for all. It skips this replica, and a number that no member has.
func (s *messenger) mail(to rule.Peer, raw []byte) {
	members := s.log.Tip().Members()
	first, end := 0, members.Len()
	if to != rule.All {
		first = int(min(to, rule.Peer(end)))
		end = min(first+1, end)
	}
	for i := first; i < end; i++ {
		if id := members.At(i).ID; id != s.config.Self {
			s.letters = append(s.letters, letter{id, raw})
		}
	}
}

// outboxes holds the direct messages that wait for each member.
type outboxes struct {
	byMember *stm.Var[map[consensus.ID]loop.Queue[[]byte]]
}

func newOutboxes() outboxes {
	return outboxes{stm.NewVar[map[consensus.ID]loop.Queue[[]byte]](nil).Label("outboxes")}
}

func (o outboxes) reset(tx *stm.Tx, members *consensus.Set) {
	was, boxes := o.byMember.Get(tx), map[consensus.ID]loop.Queue[[]byte]{}
	for _, m := range members.Members() {
		box, ok := was[m.ID]
		if !ok {
			box = loop.NewQueue[[]byte]("outbox")
		}
		boxes[m.ID] = box
	}
	o.byMember.Set(tx, boxes)
}

// put adds letters. A full outbox is emptied first, as if the network had lost its content.
func (o outboxes) put(tx *stm.Tx, letters []letter, bytesMax int) {
	for _, l := range letters {
		if box, ok := o.byMember.Get(tx)[l.to]; ok {
			box.PutLossy(tx, l.raw, max(len(l.raw), bytesMax/outboxItemsMax), bytesMax)
		}
	}
}

func (d *factDriver) take(tx *stm.Tx, to consensus.ID) [][]byte {
	if box, ok := d.outboxes.byMember.Get(tx)[to]; ok {
		return box.Take(tx).Values()
	}
	return nil
}
