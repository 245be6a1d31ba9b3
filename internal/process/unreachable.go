package process

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
)

// ErrBanned is the failure of a peer that this replica does not dial.
var ErrBanned = errors.New("the peer is on our refuse list")

var errCutOff = errors.New("the transport refuses the peer, which is not banned")

// explainRefusal tells a ban from a partition, for both of which the transport gives the text of ErrBanned.
// The ban of an IP address has a detail after that text.
func explainRefusal(err error, banned bool) error {
	switch {
	case banned:
		return ErrBanned
	case strings.HasSuffix(err.Error(), ErrBanned.Error()):
		return errCutOff
	}
	return err
}

// Failure is a configured address without a working connection.
type Failure struct {
	Address string
	Err     error
}

// failureKind is a cause of failures that has its own remedy. It is recognized by phrases in the error,
// because libp2p has no types for several causes, and package node must not import libp2p.
type failureKind struct {
	phrases       []string
	cause, remedy string
}

// failureKinds has the more specific ones first.
func failureKinds() []failureKind {
	return []failureKind{
		{[]string{"another peer answered"}, "wrong peer ID",
			"start the peer if it is down, since another node may have got its last IP address; " +
				"otherwise correct the peer ID in the address, or the host and port"},
		{[]string{ErrBanned.Error()}, "banned by this node", "look for the peer's violations in this node's log, and repair the peer; a ban ends by itself, or with the command bans --lift"},
		{[]string{errCutOff.Error()}, "cut off by this node", "end the test's partition or pause, or check the program's own filter of peers; if a ban has just ended, wait"},
		{[]string{"another cluster"}, "other genesis or protocol", "give both the same genesis and protocol, unless the peer is still starting"},
		{[]string{"not an address"}, "malformed address", "correct the address"},
		{[]string{"does not resolve", "no such host"}, "name not resolved", "correct the name, or this machine's DNS"},
		{[]string{"connection refused", "actively refused"}, "connection refused", "start the peer, and check that it listens on this port and transport (TCP or QUIC)"},
		{[]string{"no route to host", "network is unreachable"}, "no route", "check that the peer's machine is up, the routes to it, and the IP version"},
		{[]string{"timeout", "timed out", "deadline exceeded", errPending.Error()}, "timeout",
			"check the firewall and port forwarding, and that the peer runs with this transport (TCP or QUIC)"},
		{[]string{"no transport"}, "other transport", "use an address with a transport that this node has (TCP or QUIC)"},
		{[]string{p2p.ErrProtocol.Error(), "failed to negotiate security", "is no node of this network"}, "no handshake",
			"check that this is the peer port of a node of this network, and that it has not banned this machine"},
		{[]string{"closed at once", "closed by the peer", "reset", "EOF", "broken pipe", p2p.ErrGone.Error()}, "closed by the peer",
			"wait if the peer is new and still fetches a state; otherwise it has banned this node or is full, " +
				"so ask its operator to read its log and to configure this node as a peer"},
	}
}

func (f Failure) kind() failureKind {
	text := strings.ReplaceAll(f.Err.Error(), f.Address, "")
	for _, kind := range failureKinds() {
		for _, phrase := range kind.phrases {
			if strings.Contains(text, phrase) {
				return kind
			}
		}
	}
	return failureKind{cause: "connection failed", remedy: "check that the peer runs, its address, and the firewall"}
}

// summarize returns the different causes and remedies of failures. Neither names an address.
func summarize(failures []Failure) (cause, remedy string) {
	var causes, remedies []string
	for _, f := range failures {
		if kind := f.kind(); !slices.Contains(causes, kind.cause) {
			causes = append(causes, kind.cause)
			remedies = append(remedies, kind.remedy)
		}
	}
	return strings.Join(causes, ", "), strings.Join(remedies, "; ")
}

const unreachableText = "configured peers are unreachable"

// CheckFailures warns of failures, each with its address and error. Without any it returns the zero Condition.
func CheckFailures(failures []Failure) health.Condition {
	if len(failures) == 0 {
		return health.Condition{}
	}
	var details []string
	for _, f := range failures {
		text := strings.TrimPrefix(f.Err.Error(), "libp2p: connect "+f.Address+": ")
		details = append(details, fmt.Sprintf("%s: %.300q", f.Address, text)) // the peer may have chosen a part of it
	}
	cause, remedy := summarize(failures)
	return health.Condition{
		Kind: health.Unreachable, Warning: true, Remedy: remedy,
		Cause: fmt.Sprintf("%s (%s): %s", unreachableText, cause, listSome(details, "; ")),
	}
}

// WithoutAddresses shortens the result of [CheckFailures] for the public, from which a sentry hides its
// validator. It returns any other condition unchanged.
func WithoutAddresses(c health.Condition) health.Condition {
	if c.Kind == health.Unreachable {
		c.Cause, _, _ = strings.Cut(c.Cause, ": ")
	}
	return c
}

// BlameFailures gives a lack of peers or votes the causes and remedies of the failures, if there are any.
func BlameFailures(c health.Condition, failures []Failure) health.Condition {
	if c.Kind != "" && len(failures) > 0 {
		cause, remedy := summarize(failures)
		c.Remedy = fmt.Sprintf("%s (%s): %s", unreachableText, cause, remedy)
	}
	return c
}

// listedMax is how many validators or addresses a condition names.
const listedMax = 8

func listSome(items []string, separator string) string {
	if len(items) <= listedMax {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:listedMax], separator), len(items)-listedMax)
}
