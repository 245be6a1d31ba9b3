package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sort"

	"go.yaml.in/yaml/v4"
)

// The parser tells its errors apart only by their texts.
const (
	missingColon    = "could not find expected ':'"
	attachedComment = "found a comment without preceding whitespace"
)

// syntaxError is an error of the parser. The zero value stands for none.
type syntaxError struct {
	problem string
	start   int       // the line on which the faulty construct begins, if the parser knows it
	noticed yaml.Mark // where the parser has stopped
}

func syntaxErrorOf(err error) syntaxError {
	if e, ok := errors.AsType[*yaml.LoadError](err); ok {
		return syntaxError{e.Message, e.ContextMark.Line, e.Mark}
	}
	if err != nil {
		return syntaxError{problem: err.Error()}
	}
	return syntaxError{}
}

// syntaxErrorIn parses a file, or its first lines.
func syntaxErrorIn(lines [][]byte) syntaxError {
	return syntaxErrorOf(yaml.Unmarshal(bytes.Join(lines, []byte("\n")), new(yaml.Node)))
}

// isSame compares the errors of two parts of a file. The parser notices an open quote or bracket only later, often at
// the end of the part, so the start of the construct counts. But one that begins on line 1 may be the whole file, as in JSON.
func (e syntaxError) isSame(other syntaxError) bool {
	if e.problem != other.problem {
		return false
	}
	if e.start > 1 {
		return e.start == other.start
	}
	return e.noticed.Line == other.noticed.Line
}

// separateComments puts a space before each comment that directly follows a bracket or a quote. The parser refuses
// such a comment, although its meaning is plain. Only the parser can tell it from a # inside a value.
func separateComments(lines [][]byte) {
	for {
		e := syntaxErrorIn(lines)
		row, column := e.noticed.Line-1, e.noticed.Column-1
		if e.problem != attachedComment || row >= len(lines) { // the parser also counts rare line breaks, such as a lone CR
			return
		}
		line := bytes.Runes(lines[row])
		if column < 1 || column >= len(line) || line[column] != '#' || line[column-1] == ' ' {
			return
		}
		lines[row] = []byte(string(slices.Insert(line, column, ' ')))
	}
}

// withLine finds the line of a syntax error as the shortest part of the file that has the same
// error. The parser names no line for some errors, and a later one for others.
func withLine(e syntaxError, lines [][]byte) error {
	at := sort.Search(len(lines)-1, func(i int) bool { return e.isSame(syntaxErrorIn(lines[:i+1])) })
	// Behind an open bracket, or a key without its colon, the parser reads on and stumbles over a line that is correct.
	// Any other error on the last line of a part may only say that the part ends too early.
	earlier := syntaxErrorIn(lines[:at])
	if earlier.problem == missingColon || earlier.problem != "" && earlier.noticed.Line < at {
		return withLine(earlier, lines[:at])
	}
	problem := e.problem
	if bytes.HasPrefix(bytes.TrimLeft(lines[at], " "), []byte("\t")) {
		problem = "indent with spaces, not tabs"
	}
	// One that is pasted from a web page is invisible, and the parser may stumble only on a later line.
	if i := slices.IndexFunc(lines[:at+1], func(line []byte) bool { return bytes.ContainsRune(line, '\u00a0') }); i >= 0 {
		problem += fmt.Sprintf("; line %d has a no-break space, which is no space to YAML", i+1)
	}
	return fmt.Errorf("line %d: %.60q: %s", at+1, lines[at], problem)
}
