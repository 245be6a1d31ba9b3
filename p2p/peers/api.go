package peers

import (
	"context"
	"net/netip"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Ledger is the peer ledger.
type Ledger struct{ impl ledgerMethods }

// ledgerMethods hides the generic fields of ledger, which every importer would otherwise compile again.
type ledgerMethods interface {
	Report(ctx context.Context, v *p2p.Violation)
	ReportFrom(ctx context.Context, v *p2p.Violation, from netip.Addr)
	Penalise(ctx context.Context, peer p2p.PeerID, p Penalty)
	Credit(ctx context.Context, peer p2p.PeerID, points float64)
	Score(tx *stm.Tx, peer p2p.PeerID) float64
	Refused(tx *stm.Tx, peer p2p.PeerID) bool
	RefusedFrom(tx *stm.Tx, from netip.Addr) bool
	Violations(tx *stm.Tx) []*p2p.Violation
	Total(tx *stm.Tx) uint64
	Enforce(ctx context.Context, disconnect func(p2p.PeerID, p2p.Code)) error
	Restore(ctx context.Context, st Store) error
	Keep(ctx context.Context, st Store) error
	Stats(tx *stm.Tx) Stats
	Bans(tx *stm.Tx) []Ban
	Lift(ctx context.Context, target string) bool
}

// NewLedger makes an empty ledger.
//
//go:noinline
func NewLedger(cfg Config) *Ledger { return &Ledger{newLedger(cfg)} }

// Report takes a violation by a peer whose address is not known: from the end of this call on it is refused. It never waits, and works in a cancelled
// ctx.
func (l *Ledger) Report(ctx context.Context, v *p2p.Violation) { l.impl.Report(ctx, v) }

// ReportFrom is Report for a peer that speaks from an address, whose prefix pays too.
func (l *Ledger) ReportFrom(ctx context.Context, v *p2p.Violation, from netip.Addr) {
	l.impl.ReportFrom(ctx, v, from)
}

// Penalise takes misconduct that is no violation of a protocol.
func (l *Ledger) Penalise(ctx context.Context, peer p2p.PeerID, p Penalty) {
	l.impl.Penalise(ctx, peer, p)
}

// Credit rewards what was useful, such as news that nobody had told before, by some points; a score never rises above CreditMax.
func (l *Ledger) Credit(ctx context.Context, peer p2p.PeerID, points float64) {
	l.impl.Credit(ctx, peer, points)
}

// Score is the peer's standing at the transaction's time, from ScoreMin to CreditMax.
func (l *Ledger) Score(tx *stm.Tx, peer p2p.PeerID) float64 { return l.impl.Score(tx, peer) }

// Refused says whether the peer is to be kept out. A transaction that then waits reruns when the refusal ends.
func (l *Ledger) Refused(tx *stm.Tx, peer p2p.PeerID) bool { return l.impl.Refused(tx, peer) }

// RefusedFrom says whether nobody may come from an address for now, because of what others have done from its prefix.
func (l *Ledger) RefusedFrom(tx *stm.Tx, from netip.Addr) bool { return l.impl.RefusedFrom(tx, from) }

// Violations are the newest ones remembered, oldest first. Not to be written to.
func (l *Ledger) Violations(tx *stm.Tx) []*p2p.Violation { return l.impl.Violations(tx) }

// Total counts all violations, also those forgotten.
func (l *Ledger) Total(tx *stm.Tx) uint64 { return l.impl.Total(tx) }

// Enforce disconnects each peer that has come to be refused, by disconnect (a p2p.Network's Disconnect), until ctx ends; it returns the
// error of ctx. A node runs it as one task.
func (l *Ledger) Enforce(ctx context.Context, disconnect func(p2p.PeerID, p2p.Code)) error {
	return l.impl.Enforce(ctx, disconnect)
}

// Restore reads what Keep has written. Call it before the network starts.
func (l *Ledger) Restore(ctx context.Context, st Store) error { return l.impl.Restore(ctx, st) }

// Keep writes the scores that matter after a restart to the store, until ctx ends: soon after one has got worse, at most every 10 s, and at the end. It returns
// the error of ctx, or the store's.
func (l *Ledger) Keep(ctx context.Context, st Store) error { return l.impl.Keep(ctx, st) }

// Stats looks at every score: it costs as much as there are.
func (l *Ledger) Stats(tx *stm.Tx) Stats { return l.impl.Stats(tx) }
