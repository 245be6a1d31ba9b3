package replog

import (
	"cmp"
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

// Setup is what a member's rules are built from. Its number is rule.Space.Self.
type Setup struct {
	// Voters is the cluster's first configuration, in ascending order, and is the same at every
	// start. It is empty for a member that joined later: that member learns the voters from a
	// Config entry or an Install, and follows whichever of its Peers leads.
	Voters []rule.Peer

	Election  time.Duration // how long a follower waits for its leader, at least
	Heartbeat time.Duration // how often a leader shows that it is alive
	Lease     time.Duration // how long a confirmed leader may answer reads alone; rules may ignore it

	EntryBytes   int // the host proposes no larger Data
	MessageBytes int // of entries in one message; a larger entry travels alone
	FlightBytes  int // of entries sent to one member and not yet acknowledged

	Random func() float64 // in [0, 1), for timeouts

	// Quiet may be nil. While the log is idle it returns the time until the next heartbeat, which is then
	// up to half of Election, and otherwise 0. Rules may ignore it. See NextHeartbeat.
	Quiet func(*rule.Tx) time.Duration
}

// NextHeartbeat returns how long a leader may wait from now until its next heartbeat.
func (s Setup) NextHeartbeat(tx *rule.Tx) time.Duration {
	if s.Quiet == nil {
		return s.Heartbeat
	}
	return cmp.Or(s.Quiet(tx), s.Heartbeat)
}

// Entry is one position of the log. Rules may store and send it as it is.
type Entry struct {
	Term   uint64
	ID     uint64  // of the request; 0 for an entry of the protocol's own, which is not applied
	Data   []byte  // of a Propose
	Config *Config // not nil if the entry changes the voters
}

// Request is a message from the host that only a leader accepts. Its ID is never 0.
type Request interface{ RequestID() uint64 }

// Propose asks the leader to append an entry. Accepted proposals keep their order.
type Propose struct {
	ID   uint64
	Data []byte
}

// Read asks for a read barrier: see [Readable].
type Read struct{ ID uint64 }

// Reconfigure asks the leader to change the voters. The host sends one at a time, after a Read in
// the same term, and once the new voters have caught up as learners. Unless the protocol declares
// joint changes, Voters differs from the current voters by one member.
type Reconfigure struct {
	ID     uint64
	Voters []rule.Peer // ascending, not empty
}

// Transfer asks the leader to hand over to another voter.
type Transfer struct {
	ID uint64
	To rule.Peer
}

// RequestID implements Request.
func (m Propose) RequestID() uint64 { return m.ID }

// RequestID implements Request.
func (m Read) RequestID() uint64 { return m.ID }

// RequestID implements Request.
func (m Reconfigure) RequestID() uint64 { return m.ID }

// RequestID implements Request.
func (m Transfer) RequestID() uint64 { return m.ID }

// Peers lists all members in ascending order: voters, learners and this one. The host sends it at
// every start, before any message from a member, and whenever it changes. rule.All reaches them.
type Peers struct{ Members []rule.Peer }

// Arriving says that more of a long message from the member tx.From() has arrived, which holds up that
// member's heartbeats. The receiving host makes one for each 64 KiB, but at most every 25 ms. If it is
// from the leader, a follower should restart its election timeout and show the leader that it is alive.
// Arriving proves nothing about terms or logs. Rules may ignore it.
type Arriving struct{}

// Compact says that the state up to Index, which the rules have reported as committed, is durable
// outside the log. The rules may drop the entries up to Index-Keep. The host sends no Compact while
// a member is catching up from its snapshot.
type Compact struct {
	Index, Term uint64
	Config      Config // in force at Index
	Keep        uint64 // entries to retain for members that lag a little; at most Index
}

// Install says that the host has the committed state up to Index on its disk. Rules that have
// committed as much ignore it. Others continue after Index: they keep their later entries only if
// their entry at Index has this Term, and raise their own term to at least CommitTerm.
//
// It follows a FetchSnapshot, possibly with a higher index and under another leader. It is also
// the first message after a start if the host has a snapshot. In a cluster that was restored from
// a backup, the rules are new at that moment and both terms are 1.
type Install struct {
	Index, Term uint64
	CommitTerm  uint64 // in which Index was known to be committed; an earlier leader may contradict it
	Config      Config // in force at Index
}

// ReadTail asks any member for its entries after an index, committed or not. It serves recovery
// from a lost quorum.
type ReadTail struct{ ID, After uint64 }

// Tail answers ReadTail. First is After+1, or higher if that entry has been compacted.
type Tail struct {
	ID, First uint64
	Entries   []Entry
}

// Committed reports the next committed entries, without gaps but for an Install. After a restart
// the rules may repeat entries: the host skips those that it has applied.
type Committed struct {
	First   uint64
	Entries []Entry
}

// Leadership reports a change of leader. A member sends it before it reports that leader's commits
// or accepts a request, and again as soon as it stops leading. The host then fails the open requests
// with ErrUncertain.
type Leadership struct {
	Term   uint64
	Leader rule.Peer
	Known  bool // false: there is no Leader, as far as this member knows
}

// Readable answers Read. Index is committed, and covers all that was committed anywhere before the
// Read arrived, and every entry of an earlier term in the leader's log.
type Readable struct{ ID, Index uint64 }

// HandedOver answers Transfer before the leader of Term steps down. The host watches who wins.
type HandedOver struct{ ID, Term uint64 }

// Declined answers a request that has had no effect, and never will.
type Declined struct {
	ID     uint64
	Cause  Cause
	Detail string // values and limits; may be empty
}

// Configured reports the voters that the rules count, committed or not, after a start and at each
// change. Protocols with fixed voters need not send it.
type Configured struct{ Config Config }

// Progress is a leader's view of the other members. It is sent once per heartbeat interval. The
// host derives lag from it, and when a member has caught up. Send it with tx.Early: otherwise each
// heartbeat holds a turn while the disk is slow, until the rules have to stop.
type Progress struct {
	Last    uint64 // index of the leader's last entry
	Members []Match
}

// Match says up to which index a member is known to have the leader's log.
type Match struct {
	Peer  rule.Peer
	Index uint64
}

// FetchSnapshot asks the host to get a snapshot at Index or later from a member that has compacted
// its log up to there. Install follows on success. Repeat it at least once per election timeout
// while the need lasts: repetition does not disturb a running transfer and resumes a broken one.
type FetchSnapshot struct {
	From  rule.Peer
	Index uint64
}

// Halt stops the replica with an error, for example one that wraps ErrDataLost.
type Halt struct{ Err error }
