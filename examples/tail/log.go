package tail

import (
	"fmt"
	"unicode/utf8"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Log is lines that only grow. Any goroutine may use it, within transactions.
type Log struct{ lines *stm.Var[persist.Seq[string]] }

// NewLog is an empty log.
func NewLog() *Log { return &Log{stm.NewVar(persist.Seq[string]{}).Label("tail.log")} }

// Append adds a line, of at most 1 KiB of UTF-8.
func (l *Log) Append(tx *stm.Tx, line string) error {
	if len(line) > lineBytesMax {
		return fmt.Errorf("tail: a line of %d bytes, at most %d", len(line), lineBytesMax)
	}
	if !utf8.ValidString(line) { // it could not be sent, and would hold up the lines after it
		return fmt.Errorf("tail: the line %.32q is not UTF-8", line)
	}
	l.lines.Set(tx, l.lines.Get(tx).Append(line))
	return nil
}

// from is at most most lines from the one with that number on; none if there is no such line yet.
func (l *Log) from(tx *stm.Tx, first uint64, most int) (lines []string) {
	for _, line := range l.lines.Get(tx).From(first) {
		if len(lines) == most {
			break
		}
		lines = append(lines, line)
	}
	return lines
}
