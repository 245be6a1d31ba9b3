package transport

import (
	"iter"
	"math/bits"

	"github.com/synodkit/synod/chain"
)

// cellsMax is the number of cells in a part. A missing transaction costs only the cells that it touches.
const cellsMax = 64

// cellSet has a bit for each cell of a part.
type cellSet uint64

// of returns the cells of a part that are in the set. They share its memory.
func (s cellSet) of(part []byte) (cells [][]byte) {
	size := ceilDiv(len(part), cellsMax)
	for i := 0; i*size < len(part); i++ {
		if s&(1<<i) != 0 {
			cells = append(cells, part[i*size:min((i+1)*size, len(part))])
		}
	}
	return cells
}

// draft is a payload as far as a recipe and the mempool have supplied it. Nothing in it is verified.
type draft struct {
	parts [][]byte
	gaps  []cellSet // of each part
}

// newDraft expands a recipe, which must have the manifest's size.
func newDraft(m *manifest, c *recipe, pending iter.Seq2[chain.Hash, []byte]) *draft {
	gaps, partBytes := make([]cellSet, len(m.hashes)), m.partBytes()
	data := c.expand(pending, func(from, to int) {
		for from < to {
			part := from / partBytes
			start := part * partBytes
			cellBytes := ceilDiv(min(partBytes, m.size-start), cellsMax)
			cell := (from - start) / cellBytes
			gaps[part] |= 1 << cell
			from = start + min((cell+1)*cellBytes, partBytes)
		}
	})
	return &draft{m.split(data), gaps}
}

// fill copies the missing cells into a part, and returns the part.
func (d *draft) fill(part byte, cells []byte) []byte {
	for _, cell := range d.gaps[part].of(d.parts[part]) {
		cells = cells[copy(cell, cells):]
	}
	return d.parts[part]
}

// saving returns how many times larger these parts are than their gaps.
func (d *draft) saving(parts partSet) int {
	cells := 0
	for i, gaps := range d.gaps {
		if parts&(1<<i) != 0 {
			cells += bits.OnesCount64(uint64(gaps))
		}
	}
	return cellsMax * bits.OnesCount64(uint64(parts)) / max(cells, 1)
}

// narrow turns a query for parts into one for their gaps.
func (d *draft) narrow(q query) query {
	q.tag = tagCells
	for _, part := range q.parts {
		q.cells = append(q.cells, d.gaps[part])
	}
	return q
}
