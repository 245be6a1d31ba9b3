package history

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// reduce leaves out operations, oldest first, as long as last alone spoils the rest. If its answer would have been
// right earlier, it is stale, and that must stay so: a stale read is no example without the write of its value.
func (j *judge) reduce(rest []porcupine.Operation, last porcupine.Operation) (_ []porcupine.Operation, stale bool) {
	early := last
	early.Call = 0
	stale = j.passes(with(rest, early))
	for size := len(rest); size > 0; {
		before := len(rest)
		for from := 0; from < len(rest) && j.left > 0; {
			fewer := slices.Concat(rest[:from], rest[min(from+size, len(rest)):])
			if j.passes(fewer) && (!stale || j.passes(with(fewer, early))) && j.fails(with(fewer, last)) {
				rest = fewer
			} else {
				from += size
			}
		}
		if size > 1 || len(rest) == before { // a write can go only after its reads
			size /= 2
		}
	}
	return rest, stale
}

func with(ops []porcupine.Operation, op porcupine.Operation) []porcupine.Operation {
	return append(slices.Clip(ops), op)
}
