package allocation

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

const (
	delimiters   = ",;\t| "
	titleRowsMax = 20 // above the header
)

// table reads the rows of a CSV file.
type table struct {
	reader  *csv.Reader
	columns []role
	header  []cell // nil if the file has none
}

func newTable(text []byte, delimiter rune) *table {
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma = delimiter
	r.FieldsPerRecord = -1
	r.TrimLeadingSpace = delimiter != '\t' // it would swallow empty cells
	return &table{reader: r}
}

func (f *file) readCSV(text []byte) error {
	t, err := openTable(text)
	if err != nil {
		return err
	}
	for i, name := range t.header {
		if t.columns[i] == ignored {
			f.ignore(name.text)
		}
	}
	for {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		e, err := t.entryOf(row)
		if err != nil {
			return err
		}
		if err := f.addEntry(e); err != nil {
			return err
		}
	}
}

// openTable finds the delimiter and the columns, and returns a table that stands before its first
// holder. It skips title rows only above a header: elsewhere they could be holders with a mistake.
func openTable(text []byte) (*table, error) {
	for _, delimiter := range delimiters {
		t := newTable(text, delimiter)
		for i := range titleRowsMax + 1 {
			row, err := t.next()
			if err != nil {
				break
			}
			if i == 0 && len(row) > 1 && isKey(row[0]) {
				t = newTable(text, delimiter)
				t.columns = []role{holder, amount, validator}
				return t, nil
			}
			if slices.ContainsFunc(row, holdsKey) {
				break
			}
			if found, err := t.readHeader(row); found {
				return t, err
			}
		}
	}
	rest := bytes.TrimLeft(text, "\n")
	first, _, _ := bytes.Cut(rest, []byte("\n"))
	return nil, fmt.Errorf(`line %d: the file begins with %.100q: want JSON, the header "holder,amount", or a key of 64 hexadecimal digits and its amount`,
		1+len(text)-len(rest), first)
}

func isKey(c cell) bool {
	_, err := parseKey(c)
	return err == nil
}

// holdsKey also finds a key in a row that has another delimiter.
func holdsKey(c cell) bool {
	words := strings.FieldsFunc(c.text, func(r rune) bool { return strings.ContainsRune(delimiters+"\n", r) })
	return slices.ContainsFunc(words, func(word string) bool { return isKey(cell{text: word}) })
}

// readHeader takes the columns from a row, and reports whether that is a header.
func (t *table) readHeader(row []cell) (found bool, err error) {
	t.columns = nil
	t.header = row
	for _, name := range row {
		r := roleOf(name.text)
		if i := slices.Index(t.columns, r); i >= 0 && r != ignored {
			err = fmt.Errorf("%v: the columns %q and %q mean the same: rename one", name.at, row[i].text, name.text)
		}
		t.columns = append(t.columns, r)
	}
	return slices.Contains(t.columns, holder) && slices.Contains(t.columns, amount), err
}

// next returns the next row that is neither empty nor a comment, without the empty cells at its end.
func (t *table) next() ([]cell, error) {
	for {
		record, err := t.reader.Read()
		if err != nil {
			return nil, err
		}
		row := make([]cell, len(record))
		used := 0
		for i, text := range record {
			row[i].text = strings.TrimSpace(text)
			row[i].at.line, _ = t.reader.FieldPos(i)
			if _, below, _ := strings.Cut(text, "\n"); below != "" && holdsKey(cell{text: below}) {
				return nil, fmt.Errorf("%v: a quoted cell includes a key on a later line: close the quote, or that holder would be lost", row[i].at)
			}
			if row[i].text != "" {
				used = i + 1
			}
		}
		// A key may follow a row number such as "# 1", and "#N/A" is a spreadsheet's failed formula.
		comment := strings.HasPrefix(row[0].text, "# ") && !slices.ContainsFunc(row[1:], isKey)
		if used > 0 && !comment {
			return row[:used], nil
		}
	}
}

func (t *table) entryOf(row []cell) (entry, error) {
	at := row[0].at
	e := entry{holder: {at: at}, amount: {at: at}}
	for i, c := range row {
		if i > 0 && t.columns[i-1] == amount && t.mayBeSplit(row[i-1].text, c.text) {
			return e, fmt.Errorf("%v: the amount %.80q is ambiguous, since the next cell %.80q may be the rest of it: write digits only, or make the amount the last column",
				at, row[i-1].text, c.text)
		}
		if i == len(t.columns) {
			return e, fmt.Errorf("%v: the row has %d cells, want at most %d", at, len(row), len(t.columns))
		}
		e[t.columns[i]] = c
	}
	return e, nil
}

// mayBeSplit reports whether two cells could be one number, such as 1,000 or 2,5 without quotes.
func (t *table) mayBeSplit(left, right string) bool {
	if left == "" || !strings.ContainsRune(groupMarks, t.reader.Comma) {
		return false
	}
	rest := strings.TrimLeft(right, "0123456789")
	digits := len(right) - len(rest)
	if rest == "" || strings.ContainsAny(rest[:1], decimalMarks) {
		return digits >= 1 && digits <= 3
	}
	return digits == 3 && !holdsKey(cell{text: right}) // as in 1,000 SYN
}
