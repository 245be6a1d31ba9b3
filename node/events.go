package node

import (
	"fmt"
	"log/slog"

	"github.com/synodkit/synod/p2p"
)

// PeerEventKind is what happened with a peer.
type PeerEventKind uint8

// The kinds.
const (
	Following       PeerEventKind = iota + 1 // our handshake was accepted; sessions start
	Ended                                    // the sessions we opened have ended, with Err
	Mismatched                               // a handshake was refused: Err names both values
	Violated                                 // the peer broke a protocol: Err is a *p2p.Violation
	Unreached                                // a dial failed; Peer is empty and Addr set
	Served                                   // a session that the peer opened has ended, with Err or without
	Equivocated                              // a member has contradicted itself: Err is an *Equivocation; Peer is empty, since who relays that is not to blame
	StoreLost                                // a voting member, the peer or this node, has lost its store: Err wraps ErrStoreLost
	Disagreed                                // another node's clock or ledger differs from ours, which is no violation; Peer is empty for a proposal
	DeepFork                                 // the peer is on a fork deeper than K: Err is a *chainsync.DeepForkError
	OwnBlockRefused                          // the ledger's Apply refuses what its Check and Body have made; Peer is this node
	Pruned                                   // the peer no longer stores the blocks that we need: Err wraps ErrPruned
	EngineWarning                            // the consensus engine or an attachment needs the operator's attention; Peer is empty
	ForkAbandoned                            // the stake on the peer's fork could not be computed; the node tries again
)

// String is the kind in one word.
func (k PeerEventKind) String() string {
	words := [...]string{"none", "following", "ended", "mismatched", "violated", "unreached", "served", "equivocated", "store lost", "disagreed", "deep fork", "own block refused", "pruned", "engine warning", "fork abandoned"}
	if int(k) < len(words) {
		return words[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// PeerEvent is something that happened with a peer, after it is true.
type PeerEvent struct {
	Kind     PeerEventKind
	Peer     p2p.PeerID
	Addr     string // of Unreached
	Protocol string // of Served
	Err      error
}

// String is the event as a line.
func (e PeerEvent) String() string {
	who := string(e.Peer) + e.Addr
	if e.Protocol != "" {
		who += " " + e.Protocol
	}
	if e.Err == nil {
		return fmt.Sprintf("%s: %v", who, e.Kind)
	}
	return fmt.Sprintf("%s: %v: %v", who, e.Kind, e.Err)
}

// Level is how much the event matters in a log: what peers do at any time is detail.
func (e PeerEvent) Level() slog.Level {
	if e.Kind == EngineWarning && contained(e.Err) != nil { // a log must show the stack of a panic by default
		return slog.LevelError
	}
	switch e.Kind {
	case Violated, Equivocated, StoreLost:
		return slog.LevelError
	case Mismatched, Disagreed, DeepFork, OwnBlockRefused, Pruned, EngineWarning, ForkAbandoned:
		return slog.LevelWarn
	case Following:
		return slog.LevelInfo
	}
	return slog.LevelDebug
}
