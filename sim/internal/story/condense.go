package story

import (
	"slices"
	"strings"
)

const (
	repeatsKept = 2  // the last ones, beside the first
	mergeReach  = 32 // lines
)

// withoutRepeats keeps the first and the last few of equal events, so that heartbeats do not hide the rest.
// What a node repeats after a restart counts anew, since it shows what the node has remembered.
func withoutRepeats(all []event) (kept []event) {
	type key struct {
		from, to, text, work string
		starts               int
	}
	keys, total, starts := make([]key, len(all)), map[key]int{}, map[string]int{}
	for i, e := range all {
		k := key{from: strings.Join(e.from, ","), to: strings.Join(e.to, ","), text: e.text, work: e.work}
		if e.restart {
			starts[k.from]++
		}
		k.starts = starts[k.from] + starts[k.to]
		keys[i] = k
		total[k]++
	}
	seen := map[key]int{}
	for i, e := range all {
		before := seen[keys[i]]
		seen[keys[i]]++
		left := total[keys[i]] - before
		if e.kind == fault || before == 0 || left <= repeatsKept {
			e.repeated = e.kind != fault && before > 1 && left == repeatsKept
			kept = append(kept, e)
		}
	}
	return kept
}

// merged makes one line of a broadcast, of equal answers to it, and of a fault of several nodes.
func merged(all []event) (lines []event) {
	for _, e := range all {
		if !mergeInto(lines[max(0, len(lines)-mergeReach):], e) {
			lines = append(lines, e)
		}
	}
	return lines
}

// mergeInto never moves an event before a fault, nor before something that its node has done or was sent.
func mergeInto(lines []event, e event) bool {
	for i, l := range slices.Backward(lines) {
		switch same := alike(l, e); {
		case same && e.to != nil && slices.Equal(l.from, e.from) && !slices.Contains(l.to, e.to[0]):
			l.to = slices.Concat(l.to, e.to)
		case same && slices.Equal(l.to, e.to) && !slices.Contains(l.from, e.from[0]):
			l.from = slices.Concat(l.from, e.from)
		case e.kind == fault && l.kind == fault && l.at == e.at && e.to != nil:
			continue // the links of one partition
		case l.kind == fault, slices.Contains(l.to, e.from[0]), l.to == nil && l.involves(e.from):
			return false
		default:
			continue
		}
		l.read = slices.Concat(l.read, e.read)
		l.repeated = l.repeated || e.repeated
		lines[i] = l
		return true
	}
	return false
}

// alike reports whether two events differ only in their nodes, and in a time that does not matter.
func alike(a, b event) bool {
	if a.kind != b.kind || a.text != b.text || a.work != b.work {
		return false
	}
	// A message has its time of reading, and a write follows the message that asked for it.
	return a.at == b.at || a.kind == message || a.kind == local && a.work != ""
}
