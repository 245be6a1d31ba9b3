package display

import (
	"io"
	"regexp"
	"strings"
)

const (
	helpColumnsMin = 40

	belowIndent = "          " // of a description that has no room beside its flag
	continued   = ` \`         // ends a line of a command that goes on
)

// Help returns a help text in the layout of package cobra with its lines fitted to w. A command line
// can still be pasted. For a writer that does not get the form for people, it returns the text as it is.
func Help(w io.Writer, text string) string {
	if !ForPeople(w) {
		return text
	}
	return helpWithin(text, max(widthOf(w), helpColumnsMin))
}

func helpWithin(text string, columns int) string {
	// Each pattern splits a row into its term and its description. A description's further lines have no term.
	flagRow := regexp.MustCompile(`^( {8,}| *\S.*?  +)(\S.*)$`)
	commandRow := regexp.MustCompile(`^(  \S+ +)(\S.*)$`)

	l := layout{columns: columns}
	lines := strings.Split(strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\t", gap), "\n")
	heading := ""
	for len(lines) > 0 {
		line := lines[0]
		lines = lines[1:]
		if isProse(line) {
			heading = line
		}
		row := flagRow.FindStringSubmatch(line)
		if strings.HasSuffix(heading, "Commands:") { // the longest name is followed by only one space
			row = commandRow.FindStringSubmatch(line)
		}
		switch {
		case Width(line) <= columns:
			l.lines = append(l.lines, line)
		case isProse(line):
			for len(lines) > 0 && isProse(lines[0]) { // or else each line would leave a short one
				line += " " + lines[0]
				lines = lines[1:]
			}
			l.hang("", "", wrap(line, columns))
		case row != nil && heading != "Examples:":
			l.addDescription(row[1], row[2])
		default:
			l.addCommandLine(line)
		}
	}
	return l.text()
}

// isProse reports whether a line is neither indented nor a row. Two spaces may also follow a sentence.
func isProse(line string) bool {
	return line != "" && line[0] != ' ' && !strings.Contains(strings.ReplaceAll(line, ". ", "."), gap)
}

// addDescription adds a row of the help. term includes the spaces before the description.
func (l *layout) addDescription(term, description string) {
	if l.columns-Width(term) < lastMin {
		l.lines = append(l.lines, strings.TrimRight(term, " "))
		term = belowIndent
	}
	room := l.columns - Width(term)
	words := strings.Split(description, " ")
	for i, word := range words {
		if Width(word) > room { // such as a list of defaults
			words[i] = strings.ReplaceAll(word, ",", ", ")
		}
	}
	l.hang(term, pad("", Width(term)), wrap(strings.Join(words, " "), room))
}

// addCommandLine breaks a command between words, where a shell continues it. A flag stays with its value.
func (l *layout) addCommandLine(command string) {
	var parts []string
	afterFlag := false
	for _, word := range regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\S)+`).FindAllString(command, -1) {
		isFlag := strings.HasPrefix(word, "--")
		if afterFlag && !isFlag {
			parts[len(parts)-1] += " " + word
		} else {
			parts = append(parts, word)
		}
		afterFlag = isFlag
	}
	line := ""
	for i, part := range parts {
		switch {
		case i == 0:
			line = gap + part
		case Width(line+" "+part+continued) > l.columns:
			l.lines = append(l.lines, line+continued)
			line = gap + gap + part
		default:
			line += " " + part
		}
	}
	l.lines = append(l.lines, line)
}
