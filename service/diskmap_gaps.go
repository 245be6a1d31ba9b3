package service

import (
	"iter"
	"strings"

	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/store"
)

// The stored keys of a DiskMap's entries lie between these.
const (
	dataStart = string(dataSection)
	dataEnd   = string(dataSection + 1)
)

const (
	gapDeletionsMin = 16   // fewer are cheaper to step over than to seek past
	gapsKeptMax     = 1024 // at a flush
)

// diskGaps are disjoint ranges of stored keys that deletions have left empty, by their first key. A scan
// seeks past them. Otherwise taking the head of a queue would step over the marks of all earlier jobs,
// in memory and in the store.
type diskGaps struct {
	persist.Sorted[string, diskGap]
}

type diskGap struct {
	end       string // a key that has a value, or dataEnd
	deletions uint64
}

func newDiskGaps() diskGaps { return diskGaps{persist.NewSorted[string, diskGap](strings.Compare)} }

// touching returns the gap that contains a key or ends at it, or else an empty one there.
func (g diskGaps) touching(key string) (string, diskGap) {
	for start, gap := range g.Below(key + "\x00") {
		if gap.end >= key {
			return start, gap
		}
		break
	}
	return key, diskGap{end: key}
}

// widen records a deletion, after which the next key with a value is next.
func (g diskGaps) widen(key, next string) diskGaps {
	start, _ := g.touching(key)
	joined, all := diskGap{next, 1}, g.Sorted
	for first, gap := range g.Range(start, next) {
		joined.deletions, all = joined.deletions+gap.deletions, all.Delete(first)
	}
	return diskGaps{all.Set(start, joined)}
}

// fill records that a key has a value. The deletions of its gap may lie on either side.
func (g diskGaps) fill(key string) diskGaps {
	start, gap := g.touching(key)
	if gap.end == key {
		return g
	}
	all, half := g.Delete(start), gap.deletions/2
	if start < key {
		all = all.Set(start, diskGap{key, gap.deletions - half})
	}
	if after := key + "\x00"; after < gap.end && half > 0 {
		all = all.Set(after, diskGap{gap.end, half})
	}
	return diskGaps{all}
}

// largest returns the gaps that are worth their memory.
func (g diskGaps) largest() diskGaps {
	for least := uint64(gapDeletionsMin); g.Len() > gapsKeptMax; least *= 2 {
		kept := newDiskGaps().Edit()
		for start, gap := range g.All() {
			if gap.deletions >= least {
				kept.Set(start, gap)
			}
		}
		g.Sorted = kept.Sorted()
	}
	return g
}

// scanAroundGaps yields the entries of a state from a stored key on.
func (m *DiskMap) scanAroundGaps(s diskState, start string) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		for from := start; ; {
			_, skipped := s.gaps.touching(from)
			if skipped.end == dataEnd {
				return
			}
			from = s.gaps.nextStop(skipped.end)
			for e, err := range m.scanOnce(new(s), skipped.end, from) {
				if !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}

// nextStop returns where a scan from a key should seek: at the gap with which it would have stepped over
// gapDeletionsMin deletions.
func (g diskGaps) nextStop(from string) string {
	var deletions uint64
	for start, gap := range g.From(from) {
		if deletions += gap.deletions; deletions >= gapDeletionsMin {
			return start
		}
	}
	return dataEnd
}

// keyAfter returns the next stored key that has a value, or dataEnd.
func (m *DiskMap) keyAfter(s diskState, key string) (string, error) {
	for e, err := range m.scanAroundGaps(s, key+"\x00") {
		return dataStart + string(e.Key), err
	}
	return dataEnd, nil
}
