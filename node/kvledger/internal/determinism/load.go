package determinism

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

// listed is what go list says of a package.
type listed struct {
	ImportPath, Name, Dir, Export     string
	GoFiles, CgoFiles, IgnoredGoFiles []string
	Imports                           []string
	DepOnly, Standard                 bool
	Module                            struct{ Path string }
}

// list returns the package in a directory, after all that it depends on. Each follows its own imports.
func list(ctx context.Context, dir string) ([]listed, error) {
	const fields = "ImportPath,Name,Dir,Export,GoFiles,CgoFiles,IgnoredGoFiles,Imports,DepOnly,Standard,Module"
	cmd := exec.CommandContext(ctx, "go", "list", "-deps", "-export", "-json="+fields)
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings { // with other flags than the test's, go would compile all imports again
			if isAny(s.Key, "-race -tags -trimpath -gcflags") {
				cmd.Args = append(cmd.Args, s.Key+"="+s.Value)
			}
		}
	}
	var complaint bytes.Buffer
	cmd.Dir = dir
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, &complaint)
	}
	var packages []listed
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listed
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	if len(packages) == 0 {
		return nil, fmt.Errorf("go list finds no package in %s\n%s", dir, &complaint)
	}
	return packages, nil
}

// loader takes the types of a package from its source if it has read that, and otherwise from the compiler.
type loader struct {
	*program
	exports    map[string]string // the compiler's file for each import path
	compiled   types.Importer
	fromSource map[string]*types.Package
}

func load(ctx context.Context, dir string) (*program, error) {
	packages, err := list(ctx, dir)
	if err != nil {
		return nil, err
	}
	home := packages[len(packages)-1]
	l := &loader{program: newProgram(home.Dir), exports: map[string]string{}, fromSource: map[string]*types.Package{}}
	l.compiled = importer.ForCompiler(l.files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(l.exports[path]) })
	for _, p := range packages {
		l.exports[p.ImportPath] = p.Export
		l.standard[p.ImportPath] = p.Standard
		// A ledger within Synod's module imports the node too, which has clocks and tasks.
		l.own[p.ImportPath] = !p.DepOnly || !p.Standard && p.Module == home.Module && p.Module.Path != synod
		// The compiled form of a package that imports one of ours would bring a second copy of its types.
		importsOurs := slices.ContainsFunc(p.Imports, func(path string) bool { return l.fromSource[path] != nil })
		if !l.own[p.ImportPath] && !importsOurs {
			continue
		}
		if err := l.read(p); err != nil {
			return nil, err
		}
	}
	l.hasBank = l.exports[bank] != "" && home.ImportPath != bank
	l.index()
	return l.program, nil
}

// Import turns the panic of package importer at a newer compiler's output into an error.
func (l *loader) Import(path string) (_ *types.Package, err error) {
	if p, ok := l.fromSource[path]; ok {
		return p, nil
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the command go must be %s, which has built this test: %v", runtime.Version(), cause)
		}
	}()
	return l.compiled.Import(path)
}

func (l *loader) read(p listed) error {
	var files []*ast.File
	for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
		file, err := parser.ParseFile(l.files, filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	config := types.Config{FakeImportC: true, Importer: l}
	checked, err := config.Check(p.ImportPath, l.files, files, l.info)
	if err != nil {
		return err
	}
	l.fromSource[p.ImportPath] = checked
	if l.own[p.ImportPath] {
		l.syntax = append(l.syntax, files...)
		l.skipped = append(l.skipped, skippedFiles(l.files, p)...)
	}
	return nil
}

// skippedFiles returns the beginnings of the files that another platform, release or tag adds to a package.
func skippedFiles(files *token.FileSet, p listed) (skipped []*ast.File) {
	for _, name := range p.IgnoredGoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.ParseComments|parser.ImportsOnly)
		if err != nil || strings.HasSuffix(name, "_test.go") || file.Name.Name != p.Name { // no node runs it
			continue
		}
		isUnused := func(g *ast.CommentGroup) bool {
			return slices.ContainsFunc(g.List, func(c *ast.Comment) bool { return c.Text == "//go:build ignore" })
		}
		if !slices.ContainsFunc(file.Comments, isUnused) {
			skipped = append(skipped, file)
		}
	}
	return skipped
}
