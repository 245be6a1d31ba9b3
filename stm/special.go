package stm

// A transaction with an extra is special: its Gets and Sets go to lookup and assign. The debug mode's are, which come
// from debugTx while it is on, and the model's. They are never recycled; all others pay nothing for it.

// makeSpecial makes a run that has just begun one whose Gets and Sets ask x.
func (tx *Tx) makeSpecial(x *extraTx) {
	tx.kill()
	tx.mode, tx.extra = special, x
}
