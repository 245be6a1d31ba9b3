package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"slices"
	"strconv"
	"strings"
)

const togglePath = "github.com/synodkit/synod/internal/suites/plant/toggle"

// sourceFile is a parsed file, with what the names of its package refer to.
type sourceFile struct {
	file, text string
	syntax     *ast.File
	positions  *token.FileSet
	info       *types.Info
}

// parsePackage parses the files of one package, and resolves the names that do not come from imports.
func parsePackage(tree fs.FS, files []string) (sources []sourceFile, _ error) {
	positions := token.NewFileSet()
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}}
	var trees []*ast.File
	for _, file := range files {
		text, err := fs.ReadFile(tree, file)
		if err != nil {
			return nil, err
		}
		syntax, err := parser.ParseFile(positions, file, text, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		trees = append(trees, syntax)
		sources = append(sources, sourceFile{file, string(text), syntax, positions, info})
	}
	// Reading the imports would take a second build. Without them errors are certain, and the checker goes on.
	checker := types.Config{Error: func(error) {}}
	_, _ = checker.Check("", positions, trees, info)
	return sources, nil
}

func (f sourceFile) offset(position token.Pos) int { return f.positions.Position(position).Offset }

// textOf returns the text of a node on one line.
func (f sourceFile) textOf(node ast.Node) string {
	return strings.Join(strings.Fields(f.text[f.offset(node.Pos()):f.offset(node.End())]), " ")
}

type replacement struct {
	span
	text string
}

// withSwitches returns the text of the file with the switches of its sites. No line moves.
func (f sourceFile) withSwitches(sites []site) string {
	// Sites nest. Where several meet, the inner ones close first and the outer ones open first.
	slices.SortStableFunc(sites, func(a, b site) int {
		return cmp.Or(cmp.Compare(a.node.Pos(), b.node.Pos()), cmp.Compare(b.node.End(), a.node.End()))
	})
	edits := []replacement{{span{f.syntax.Name.End(), f.syntax.Name.End()}, "; import " + strconv.Quote(togglePath)}}
	for _, s := range slices.Backward(sites) {
		edits = append(edits, replacement{span{s.node.End(), s.node.End()}, s.after})
	}
	for _, s := range sites {
		edits = append(edits, replacement{span{s.node.Pos(), s.node.Pos()}, s.before})
		if s.replaced.start.IsValid() {
			edits = append(edits, replacement{s.replaced, s.with})
		}
	}
	slices.SortStableFunc(edits, func(a, b replacement) int { return cmp.Compare(a.start, b.start) })
	var text strings.Builder
	copied := 0
	for _, e := range edits {
		text.WriteString(f.text[copied:f.offset(e.start)] + e.text)
		copied = f.offset(e.end)
	}
	return text.String() + f.text[copied:]
}
