package tidy

import (
	"bytes"
	"go/ast"
	"go/format"
	"go/token"
)

// The limits of the house. They bind what a reader has to hold at once; test and
// generated files are free of them.
const (
	fileLinesMax     = 500
	functionLinesMax = 70
	methodsMax       = 60
)

func fileRule() Rule {
	return Rule{
		Name:  "file",
		Holds: "a file has at most 500 lines",
		File: func(p *Pass, f *File) {
			if n := bytes.Count(f.Src, []byte("\n")) - p.commentLines(f, f.AST.FileStart, f.AST.FileEnd); n > fileLinesMax && !f.Generated {
				p.ReportLine(f.Path, n, "%d lines, at most %d: one concept a file, named after its main type", n, fileLinesMax)
			}
		},
	}
}

func functionRule() Rule {
	return Rule{
		Name:  "function",
		Holds: "a function has at most 70 lines",
		Node: func(p *Pass, f *File, n ast.Node) {
			d, ok := n.(*ast.FuncDecl)
			if !ok || f.Generated {
				return
			}
			if lines := p.lines(d) - p.commentLines(f, d.Pos(), d.End()); lines > functionLinesMax {
				p.Report(f, d.Pos(), "%s has %d lines, at most %d: name its steps and make them functions", d.Name.Name, lines, functionLinesMax)
			}
		},
	}
}

func (p *Pass) lines(n ast.Node) int {
	return p.Tree.Fset.Position(n.End()).Line - p.Tree.Fset.Position(n.Pos()).Line + 1
}

func formatRule() Rule {
	return Rule{
		Name:  "format",
		Tests: true,
		Holds: "every file is as gofmt leaves it",
		File: func(p *Pass, f *File) {
			want, err := format.Source(f.Src)
			if err != nil {
				p.Report(f, token.NoPos, "gofmt: %v", err)
				return
			}
			if !bytes.Equal(want, f.Src) {
				p.ReportLine(f.Path, firstDifference(f.Src, want), "not as gofmt leaves it: run gofmt -w %s", f.Path)
			}
		},
	}
}

// firstDifference is the number of the first line in which a and b differ.
func firstDifference(a, b []byte) int {
	line := 1
	for i := 0; i < min(len(a), len(b)) && a[i] == b[i]; i++ {
		if a[i] == '\n' {
			line++
		}
	}
	return line
}
