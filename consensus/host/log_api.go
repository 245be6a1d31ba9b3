package host

import (
	"context"
	"io"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
)

// Log is the client's side of a replica of a [LogFamily]. Its methods may be called from any task.
//
// Only the leader accepts requests. A failed request matches replog.ErrDeclined if it has had no
// effect. After replog.ErrUncertain, [ErrStopped] or the context's error it may still take effect.
type Log struct{ impl opaque }

func (*logDriver) implementation() {}

func logOf(l *Log) *logDriver { return l.impl.(*logDriver) }

// Leader returns the leader as far as this replica knows. It knows none while its disk is stalled,
// after its removal, and after Run has ended.
//
//go:noinline
func (l *Log) Leader(tx *stm.Tx) (consensus.ID, bool) {
	return logOf(l).membership.Leader(tx)
}

// Applied returns the index of the last entry that the state machine has.
//
//go:noinline
func (l *Log) Applied(tx *stm.Tx) uint64 {
	return logOf(l).core.Applied.Get(tx)
}

// Submit queues a copy of a command, and waits only for room. Of the commands that one task submits to
// this Log, those that commit do so in that order, also across changes of leader. One may fail while
// a later one commits. A command that is pending or uncertain may commit after one that was submitted
// later to another replica.
//
//go:noinline
func (l *Log) Submit(ctx context.Context, command []byte) (Proposal, error) {
	return logOf(l).requests.Submit(ctx, command)
}

// Propose is Submit, and waits for the result.
//
//go:noinline
func (l *Log) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return logOf(l).requests.Propose(ctx, command)
}

// ProposeInTerm is Propose, but appends the command only while this replica leads in that term
// (Status.Round). Otherwise it fails with replog.ErrNotLeader. It bypasses the queue of Submit and
// its limit, so the caller must bound the number of concurrent calls.
//
//go:noinline
func (l *Log) ProposeInTerm(ctx context.Context, term uint64, command []byte) ([]byte, error) {
	return logOf(l).requests.ProposeInTerm(ctx, term, command)
}

// Read waits until the state machine has every command that was answered anywhere before the call.
// Any other member may serve the same read once [Log.Applied] has reached the returned index.
//
//go:noinline
func (l *Log) Read(ctx context.Context) (index uint64, err error) {
	return logOf(l).requests.Read(ctx)
}

// TransferLeadership asks another voter to take over, and returns nil once it leads.
//
//go:noinline
func (l *Log) TransferLeadership(ctx context.Context, to consensus.ID) error {
	return logOf(l).requests.TransferLeadership(ctx, to)
}

// Export writes a checksummed backup of what this replica has applied. It works on any running
// member, also without a quorum. To include every acknowledged command, call [Log.Read] first.
// Unless the view is a [RepeatableView], the backup passes through the store. A slow w holds nothing up.
//
//go:noinline
func (l *Log) Export(ctx context.Context, w io.Writer, o ExportOptions) (Backup, error) {
	return logOf(l).Export(ctx, w, o)
}

// Bootstrap fills a new member's store and state machine from a backup of any log protocol. Call it
// before Run, with the same backup on each of LogConfig.Members. Until Run, it can be repeated.
//
// Config.Cluster must differ from the backup's. That fences the old cluster: its members and the
// new ones refuse each other. A damaged backup gives [ErrDamagedSnapshot] and changes nothing.
//
//go:noinline
func (l *Log) Bootstrap(ctx context.Context, backup io.Reader) (Backup, error) {
	return logOf(l).Bootstrap(ctx, backup)
}

// Members returns the committed members by ascending ID, or nil until this replica has joined.
//
//go:noinline
func (l *Log) Members(tx *stm.Tx) (members []LogMember) {
	return logOf(l).membership.Members(tx)
}

// ChangeMembers changes the members, and returns once the change is committed. A new member runs
// with an empty store and LogConfig.Join, also if its ID has been a member before.
//
// New voters are learners until they have caught up. If they, or a majority of the new voters, make
// no progress for ten election timeouts, the call fails with replog.ErrUnreachable. After an error
// that matches replog.ErrUncertain a part of the change may be done. Repeating it is safe; see MemberChange.Since.
//
// One change runs at a time, and others fail with replog.ErrChangeInProgress. But the removal of a member that the
// running change adds or promotes ends its wait, and that change fails with replog.ErrInvalidTarget.
//
//go:noinline
func (l *Log) ChangeMembers(ctx context.Context, change MemberChange) error {
	return logOf(l).changer.ChangeMembers(ctx, change)
}

// Peers returns the replicas that a transport should connect to: the other members, and those of
// LogConfig.Members that are not known to have left.
//
//go:noinline
func (l *Log) Peers(tx *stm.Tx) []LogMember {
	return logOf(l).membership.Peers(tx)
}

// Introduce trusts a replica to report the current membership, like one of LogConfig.Members, until the
// members next change. Call it with proof that the replica was added while this one was away.
//
//go:noinline
func (l *Log) Introduce(tx *stm.Tx, m LogMember) error {
	if logOf(l).fixed {
		return errFixedMembers
	}
	return logOf(l).peers.introduce(tx, m)
}

// MessageBytes returns the size of the largest message that a transport must carry. It does not
// depend on the configuration, in which members may differ.
//
//go:noinline
func (l *Log) MessageBytes() int {
	return logFrameBytesMax
}
