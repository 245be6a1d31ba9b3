package display

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

// Columns is the greatest width of a page.
const Columns = 100

// pageColumnsMin keeps a hash or an address whole, so that it can be copied.
const pageColumnsMin = 72

// Variable names the environment variable that selects a form whatever the output is.
const Variable = "SYNOD_OUTPUT"

// The values of Variable.
const (
	Terminal = "terminal" // the form for people
	Plain    = "plain"    // the form that a pipe gets
)

// CheckVariable returns an error if Variable has a value that selects no form.
func CheckVariable() error {
	value := os.Getenv(Variable)
	if value != "" && value != Terminal && value != Plain {
		return fmt.Errorf("%s is %.40q, which is neither %s nor %s", Variable, value, Terminal, Plain)
	}
	return nil
}

// ForPeople reports whether w gets the form for people.
func ForPeople(w io.Writer) bool {
	switch os.Getenv(Variable) {
	case Terminal:
		return true
	case Plain:
		return false
	}
	return IsTerminal(w)
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// widthOf returns the width of a terminal, up to Columns. Plain output and any other writer have Columns.
func widthOf(w io.Writer) int {
	f, ok := w.(*os.File)
	if !ok || !ForPeople(w) {
		return Columns
	}
	columns, _, err := term.GetSize(int(f.Fd()))
	if err != nil || columns == 0 { // a serial line or a new pseudo-terminal has no size
		return Columns
	}
	return min(columns, Columns)
}

// pageWidth returns the width of a page on w. A terminal continues a longer line at its left edge,
// where a user's text could pass for a field.
func pageWidth(w io.Writer) int { return max(widthOf(w), pageColumnsMin) }
