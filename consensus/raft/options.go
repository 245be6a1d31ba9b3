package raft

import (
	"time"

	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Options are what all servers of a cluster should agree on, but for Random. The zero value of each field but Servers is its default.
type Options struct {
	Servers   Servers       // the first configuration; empty for a server that joins a cluster. Stored with the first term, and ignored from then on
	Election  time.Duration // the least time without a leader before somebody stands; default 1 s. At most twice that, at random
	Heartbeat time.Duration // default a tenth of Election. Others learn of a commit with the next entries, or after a tenth of Heartbeat
	Lease     time.Duration // how long a leader that was confirmed answers reads by itself: less than Election by more than clocks drift apart in it. Default 0: never. Lower it on all servers before lowering Election on any

	EntryBytes   int // of a command, at most: more is declined; default 32 KiB, at most 16 MiB
	MessageBytes int // of entries or snapshot in one message, about; default 1 MiB, and never more than 8 MiB
	FlightBytes  int // sent to a server and not known to have arrived, about; default 8 MiB
	Trailing     int // entries kept behind a snapshot for servers that are slow; default 4096

	Random func() float64 // in [0, 1); nil: a fixed sequence for each number

	nextHeartbeat func(*rule.Tx) time.Duration // may be nil; see replog.Setup.NextHeartbeat
}

// uncommittedMax is how many entries a leader takes ahead of the commit index.
const uncommittedMax = 1 << 14

func (o Options) orDefault() Options {
	if o.Election <= 0 {
		o.Election = time.Second
	}
	o.Election = min(o.Election, electionMax)
	if o.Heartbeat <= 0 {
		o.Heartbeat = o.Election / 10
	}
	for _, d := range []struct {
		v *int
		n int
	}{{&o.EntryBytes, 32 << 10}, {&o.MessageBytes, 1 << 20}, {&o.FlightBytes, 8 << 20}, {&o.Trailing, 4096}} {
		if *d.v <= 0 {
			*d.v = d.n
		}
	}
	o.MessageBytes = min(o.MessageBytes, turnBytes)
	return o
}

// golden is a sequence that fills the interval evenly, for the n-th server if it was given no chance.
func golden(n float64) func() float64 {
	const ratio = 0.6180339887498949
	x := n * ratio * ratio
	return func() float64 {
		x += ratio
		x -= float64(int(x))
		return x
	}
}

// Table is Raft. The rules are in the files rules_*.go, by phase, and named after the sections of the dissertation; they are tried in this
// order, and a message goes to the first that takes it.
//
//go:noinline
func Table(o Options) rule.Table[*Server] {
	return opaque.Table[Server](ownTable(o))
}

func ownTable(o Options) rule.Table[*server] { return table(o, ownHost, ruleClient[Propose](), nil) }

// table returns the rules for one kind of host. Proposals are the most frequent message, so their
// rule is first: a server that leads has started.
func table(o Options, h hosting, propose rule.Rule[*server], more []rule.Rule[*server]) rule.Table[*server] {
	o = o.orDefault()
	return rule.Table[*server]{
		Name:    "raft",
		Version: 1,
		New:     func(s *rule.Space) *server { return newServer(s, o, h, ServersMax) },
		Rules: append([]rule.Rule[*server]{
			propose, ruleStart(), ruleStartFirst(), ruleHalted(),
			ruleSeen(), ruleEmptyCandidate(), ruleNewerTerm(), ruleStale(), ruleAcked(),
			rulePreVote(), ruleForgetLeader(), ruleWouldVote(), rulePreVoted(), ruleStand(), ruleVote(), ruleVoted(), ruleLead(), ruleTimeoutNow(),
			ruleAccept(), ruleRejected(), ruleConflict(),
			ruleLate(), ruleActive(), ruleSuspect(), ruleAppended(), ruleConflicted(), ruleCommit(), ruleApply(),
			rulePostponeCompaction(), ruleCompact(), ruleReceive(), ruleReceived(),
			ruleLeased(), ruleRead(), ruleConfirmed(), ruleReadable(), ruleHeartbeat(),
			ruleChange(), ruleJoint(), ruleLeaveJoint(),
			ruleTransfer(), ruleHandOver(), ruleGiveUp(),
			ruleAnnounceSeen(), ruleAppendEntries(), ruleInstallSnapshot(), ruleRemoved(),
			ruleDecline(), ruleRefuse(),
		}, more...),
	}
}
