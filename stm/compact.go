package stm

import "math/bits"

// Get and Set append to the read set and the undo log without looking for an earlier entry of the
// same Var. Both are compacted from time to time, so that a transaction's memory grows with the
// Vars it uses, not with how often it uses them.
const (
	compactReadsFrom = 4096 // capacity of the read set; above keepMost, so no Tx starts with it
	undoSlack        = 256  // entries of the undo log that are not worth compacting
)

// mayCompactReads reports whether entries of the read set can have moved.
func (tx *Tx) mayCompactReads() bool { return cap(tx.rs) >= compactReadsFrom }

// compactReads makes room in a full read set. At least half of it is free afterwards, so the
// amortized cost of a read is constant.
func (tx *Tx) compactReads() {
	if !mostlyDistinct(tx.rs) {
		rs := distinctMany(tx.rs, 0)
		clear(tx.rs[len(rs):])
		tx.rs = rs
	}
	if 2*len(tx.rs) > cap(tx.rs) {
		tx.rs = append(make([]read, 0, 2*len(tx.rs)), tx.rs...)
	}
}

// mostlyDistinct reports whether more than half of the entries are certainly of different Vars. It
// spares a large scan the cost of a map.
func mostlyDistinct(rs []read) bool {
	width := bits.Len(uint(4 * len(rs)))
	seen := make([]uint64, 1<<width/64)
	for i := range rs {
		h := uint64(address(rs[i].c)) >> 4 * spread >> (64 - width)
		seen[h/64] |= 1 << (h % 64)
	}
	n := 0
	for _, word := range seen {
		n += bits.OnesCount64(word)
	}
	return 2*n > len(rs)
}

// compactUndo reduces the current branch's part of the undo log to the oldest value of each write
// of an enclosing branch, once at least half of that part is redundant.
func (tx *Tx) compactUndo() {
	own := tx.undo[tx.undoFrom:]
	if len(own) <= 2*int(tx.level)+undoSlack {
		return
	}
	saved, n := make([]bool, tx.level), 0
	for _, u := range own {
		if u.i < tx.level && !saved[u.i] {
			saved[u.i], own[n] = true, u
			n++
		}
	}
	clear(own[n:])
	tx.undo = tx.undo[:int(tx.undoFrom)+n]
}
