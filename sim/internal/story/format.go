package story

import (
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/internal/show"
)

// textMax bounds a line whose write carried many messages. It is in bytes.
const textMax = 2 * show.LineMax

// gapMin is the least number of omitted events that is worth a line.
const gapMin = 5

// format returns the lines of events, each after a line feed.
func format(events []event) string {
	unit := time.Microsecond
	if len(events) > 0 && events[len(events)-1].at >= time.Second {
		unit = time.Millisecond
	}
	var b strings.Builder
	for _, e := range events {
		if e.omitted >= gapMin {
			fmt.Fprintf(&b, "\n    (%d other events)", e.omitted)
		}
		b.WriteString("\n  " + e.line(unit))
	}
	return b.String()
}

func (e event) line(unit time.Duration) string {
	line := e.at.Round(unit).String() + " "
	if e.work != "" && e.kind != request {
		line += e.work + " "
	}
	line += strings.Join(e.from, ",")
	if e.to != nil {
		line += " -> " + strings.Join(e.to, ",")
	}
	line += ": " + oneLine(e.text)
	if e.kind == message {
		line += " " + readings(e.read, unit)
	}
	if e.repeated {
		line += " (after many repeats)"
	}
	return line
}

// oneLine keeps a user's note from posing as further lines.
func oneLine(text string) string {
	if len(text) > textMax {
		text = strings.ToValidUTF8(text[:textMax], "") + "..."
	}
	return strings.ReplaceAll(show.Text(text), "\n", `\n`)
}

// readings says when each message of a line was read, in the order of its nodes.
func readings(times []time.Duration, unit time.Duration) string {
	list, anyRead := make([]string, len(times)), false
	for i, at := range times {
		list[i] = "never"
		if at != never {
			list[i], anyRead = at.Round(unit).String(), true
		}
	}
	if !anyRead {
		return "(never read)"
	}
	return "(read " + strings.Join(list, ", ") + ")"
}
