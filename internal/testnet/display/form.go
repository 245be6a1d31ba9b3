package display

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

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
