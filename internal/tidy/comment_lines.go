package tidy

import (
	"bytes"
	"go/token"
)

// commentLines returns the number of lines between two positions that hold nothing but a comment.
// The size limits leave them out, so that no limit is a reason to drop an explanation.
func (p *Pass) commentLines(f *File, from, to token.Pos) int {
	count := 0
	for _, group := range f.AST.Comments {
		for _, comment := range group.List {
			if comment.Pos() < from || comment.End() > to {
				continue
			}
			start := p.Tree.Fset.PositionFor(comment.Pos(), false)
			before := f.Src[start.Offset-(start.Column-1) : start.Offset]
			count += p.lines(comment)
			if len(bytes.TrimSpace(before)) > 0 { // its first line also holds code
				count--
			}
		}
	}
	return count
}
