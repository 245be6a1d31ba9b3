package display

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Columns is the width of a page.
const Columns = 100

const (
	gap = "  " // between columns, and before the further lines of a sentence

	labelMax = 32 // leaves room for a hash beside the label
	lastMin  = 24 // the least room in which the last column of a table is wrapped
)

// Page collects sentences, fields and tables. Its zero value is empty.
type Page struct {
	lines  []string
	fields []field // those since the last line, which are aligned with each other
}

type field struct {
	label, value string
	whole        bool
}

// Line adds a sentence. Its further lines are indented, so that text within it cannot pass for another.
func (p *Page) Line(format string, args ...any) {
	p.endFields()
	text := Escape(fmt.Sprintf(format, args...))
	if Width(text) <= Columns {
		p.lines = append(p.lines, text)
		return
	}
	p.hang("", gap, wrap(text, Columns-len(gap)))
}

// Blank adds an empty line, unless the page is empty or ends with one.
func (p *Page) Blank() {
	p.endFields()
	if len(p.lines) > 0 && p.lines[len(p.lines)-1] != "" {
		p.lines = append(p.lines, "")
	}
}

// Field adds a labelled value, which is wrapped if it is long. An empty value adds nothing.
func (p *Page) Field(label, value string) {
	if value != "" {
		p.fields = append(p.fields, field{label: Escape(label), value: Escape(value)})
	}
}

// Whole is Field for a value that another command needs, such as a path. It is never wrapped.
func (p *Page) Whole(label, value string) {
	if value != "" {
		p.fields = append(p.fields, field{label: Escape(label), value: Escape(value), whole: true})
	}
}

func (p *Page) endFields() {
	widest := 0
	for _, f := range p.fields {
		if w := Width(f.label); w <= labelMax {
			widest = max(widest, w)
		}
	}
	indent := pad("", widest) + gap
	room := Columns - len(indent)
	for _, f := range p.fields {
		switch {
		case Width(f.label) > widest, Width(f.value) > room && (f.whole || fitsOwnLine(f.value)):
			p.addBelow(f)
		default:
			p.hang(pad(f.label, widest)+gap, indent, wrap(f.value, room))
		}
	}
	p.fields = nil
}

// fitsOwnLine reports whether a value is one word, which need not be broken below its label.
func fitsOwnLine(value string) bool {
	return !strings.Contains(value, " ") && Width(value) <= Columns-len(gap)
}

// addBelow adds a field with its value below its label.
func (p *Page) addBelow(f field) {
	if f.label != "" {
		p.hang("", gap, wrap(f.label, Columns-len(gap)))
	}
	if f.whole {
		p.lines = append(p.lines, gap+f.value)
		return
	}
	p.hang(gap, gap, wrap(f.value, Columns-len(gap)))
}

// hang adds lines, with one prefix before the first and another before the rest.
func (p *Page) hang(first, rest string, lines []string) {
	for _, line := range lines {
		p.lines = append(p.lines, strings.TrimRight(first+line, " "))
		first = rest
	}
}

// Table adds rows under a header. Each row has a cell for each column. A column of numbers is aligned
// to the right, and one without any text is left out. No cell is cut: the last column is wrapped, and
// if that is not enough, each row becomes a group of fields.
func (p *Page) Table(header []string, rows [][]string) {
	p.endFields()
	columns := columnsOf(header, rows)
	if len(columns) == 0 {
		return
	}
	last := columns[len(columns)-1]
	room := Columns
	for _, c := range columns[:len(columns)-1] {
		room -= c.width + len(gap)
	}
	if last.width > room && (room < lastMin || last.wouldBreakWord(room)) {
		p.addRecords(header, rows)
		return
	}
	for i, cell := range last.cells {
		if last.width <= room { // or else one long cell would cost each row its width
			cell = last.aligned(i)
		}
		var left strings.Builder
		for _, c := range columns[:len(columns)-1] {
			left.WriteString(c.aligned(i) + gap)
		}
		p.hang(left.String(), pad("", Columns-room), wrap(strings.TrimRight(cell, " "), room))
	}
}

func (p *Page) addRecords(header []string, rows [][]string) {
	for i, row := range rows {
		if i > 0 {
			p.Blank()
		}
		for j, cell := range row {
			p.Field(header[j], cell)
		}
	}
	p.endFields()
}

// column holds escaped cells, of which the first is the heading.
type column struct {
	cells   []string
	width   int
	numbers bool
}

func columnsOf(header []string, rows [][]string) []column {
	var columns []column
	for i, heading := range header {
		c := column{cells: []string{Escape(heading)}, numbers: true}
		for _, row := range rows {
			c.cells = append(c.cells, Escape(row[i]))
			c.numbers = c.numbers && strings.Trim(row[i], "0123456789,.%-") == ""
		}
		for _, cell := range c.cells {
			c.width = max(c.width, Width(cell))
		}
		if slices.ContainsFunc(c.cells[1:], func(cell string) bool { return cell != "" }) {
			columns = append(columns, c)
		}
	}
	return columns
}

func (c column) aligned(row int) string {
	if c.numbers {
		return pad("", c.width-Width(c.cells[row])) + c.cells[row]
	}
	return pad(c.cells[row], c.width)
}

// wouldBreakWord reports whether the column has a word, such as an address, that only a field keeps whole.
func (c column) wouldBreakWord(room int) bool {
	for _, cell := range c.cells {
		for word := range strings.FieldsSeq(cell) {
			if Width(word) > room && fitsOwnLine(word) {
				return true
			}
		}
	}
	return false
}

func pad(text string, columns int) string { return text + strings.Repeat(" ", columns-Width(text)) }

// String returns the page's lines, each with its newline.
func (p *Page) String() string {
	p.endFields()
	if len(p.lines) == 0 {
		return ""
	}
	return strings.Join(p.lines, "\n") + "\n"
}

// Print writes the page.
func (p *Page) Print(w io.Writer) error {
	_, err := io.WriteString(w, p.String())
	return err
}
