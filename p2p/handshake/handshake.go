package handshake

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
)

// closeLimit bounds the wait for the peer's end after the last message.
const closeLimit = 5 * time.Second

// Config is what this node speaks. Network, Genesis and Versions are needed.
type Config struct {
	Network  string     // 1 to 64 bytes
	Genesis  chain.Hash // of the genesis
	Versions []uint16   // of the node's set of protocols, strictly ascending
	Accepted *Accepted  // where Answer writes whom it has accepted; may be nil

	// Consensus names the consensus protocol. Two peers that both name one must name the same.
	Consensus string
}

// ErrRefused is what every RefusedError wraps.
var ErrRefused = errors.New("handshake: refused")

// RefusedError says that the two nodes do not belong together: which field differs, and both values.
type RefusedError struct {
	Peer         p2p.PeerID
	Field        Field
	Ours, Theirs string
}

// Error shows both values.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("%v: peer %s has %s %q, we have %q", ErrRefused, e.Peer, e.Field, e.Theirs, e.Ours)
}

// Unwrap gives ErrRefused.
func (e *RefusedError) Unwrap() error { return ErrRefused }

// check refuses a Config that no peer could accept.
func (c Config) check() error { return checkProposal(c.Network, c.Versions) }

// value is what we have in a field, for people.
func (c Config) value(f Field) string {
	switch f {
	case FieldNetwork:
		return c.Network
	case FieldGenesis:
		return c.Genesis.String()
	case FieldConsensus:
		if len(c.Consensus) > valueBytesMax || !utf8.ValidString(c.Consensus) {
			return chain.HashOf([]byte(c.Consensus)).String()
		}
		return c.Consensus
	}
	return fmt.Sprint(c.Versions)
}

// Propose runs the initiator's side and returns the agreed version.
func Propose(ctx context.Context, c p2p.Conn, cfg Config) (version uint16, err error) {
	if err := cfg.check(); err != nil {
		return 0, err
	}
	propose, s := newInitiator(ctx, c)
	defer func() {
		if e := s.Close(closeLimit); err == nil {
			err = e
		}
	}()
	confirm, err := propose.Propose(&MsgPropose{Network: cfg.Network, Genesis: cfg.Genesis, Versions: cfg.Versions})
	if err != nil {
		return 0, err
	}
	m, err := confirm.Recv()
	switch m := m.(type) {
	case *initiatorConfirmAccept:
		return cfg.accepted(s, m.Version)
	case *initiatorConfirmRefuse:
		return 0, cfg.refusal(c.Peer, m.Field, m.Value)
	case *initiatorConfirmAskConsensus:
		return cfg.declare(s, m.Next)
	}
	return 0, err
}

// declare names our consensus protocol and returns the version that the responder then accepts.
func (c Config) declare(s *p2p.Session, declare initiatorDeclare) (uint16, error) {
	decide, err := declare.Consensus(&MsgConsensus{Name: c.value(FieldConsensus)})
	if err != nil {
		return 0, err
	}
	m, err := decide.Recv()
	switch m := m.(type) {
	case *initiatorDecideAccept:
		return c.accepted(s, m.Version)
	case *initiatorDecideRefuse:
		return 0, c.refusal(s.Peer(), m.Field, m.Value)
	}
	return 0, err
}

// accepted returns the responder's version if we have proposed it.
func (c Config) accepted(s *p2p.Session, version uint16) (uint16, error) {
	if !slices.Contains(c.Versions, version) {
		return 0, s.Invalid(fmt.Errorf("handshake: version %d accepted, %v proposed", version, c.Versions))
	}
	return version, nil
}

func (c Config) refusal(peer p2p.PeerID, f Field, theirs string) *RefusedError {
	return &RefusedError{Peer: peer, Field: f, Ours: c.value(f), Theirs: theirs}
}

// Answer runs the responder's side: it accepts the highest common version, or refuses by the first field that differs.
func Answer(ctx context.Context, c p2p.Conn, cfg Config) (version uint16, err error) {
	if err := cfg.check(); err != nil {
		return 0, err
	}
	propose, s := newResponder(ctx, c)
	defer func() {
		if e := s.Close(closeLimit); err == nil {
			err = e
		}
	}()
	m, confirm, err := propose.Recv()
	if err != nil {
		return 0, err
	}
	version, refused := cfg.judge(c.Peer, m)
	if refused != nil || cfg.Consensus == "" {
		return cfg.conclude(ctx, c.Peer, confirm, version, refused)
	}
	declare, err := confirm.AskConsensus()
	if err != nil {
		return 0, err
	}
	theirs, decide, err := declare.Recv()
	if err != nil {
		return 0, err
	}
	if theirs.Name != "" && theirs.Name != cfg.value(FieldConsensus) {
		refused = cfg.refusal(c.Peer, FieldConsensus, theirs.Name)
	}
	return cfg.conclude(ctx, c.Peer, decide, version, refused)
}

// verdict is a state in which the responder may end the handshake.
type verdict interface {
	Accept(*MsgAccept) error
	Refuse(*MsgRefuse) error
}

// conclude sends the responder's last message.
func (c Config) conclude(ctx context.Context, peer p2p.PeerID, state verdict, version uint16, refused *RefusedError) (uint16, error) {
	if refused != nil {
		if err := state.Refuse(&MsgRefuse{Field: refused.Field, Value: refused.Ours}); err != nil {
			return 0, err
		}
		return 0, refused
	}
	if c.Accepted != nil {
		c.Accepted.add(ctx, peer, version)
	}
	return version, state.Accept(&MsgAccept{Version: version})
}

func (c Config) judge(peer p2p.PeerID, m *MsgPropose) (version uint16, refused *RefusedError) {
	differs := func(f Field, theirs string) (uint16, *RefusedError) {
		return 0, c.refusal(peer, f, theirs)
	}
	switch {
	case m.Network != c.Network:
		return differs(FieldNetwork, m.Network)
	case m.Genesis != c.Genesis:
		return differs(FieldGenesis, m.Genesis.String())
	}
	for _, v := range slices.Backward(c.Versions) {
		if slices.Contains(m.Versions, v) {
			return v, nil
		}
	}
	return differs(FieldVersion, fmt.Sprint(m.Versions))
}
