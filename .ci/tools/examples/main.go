// Command examples turns the Examples of a released module into one program for today's module.
//
//	examples MODULE RELEASED CURRENT OUT ONLY
//
// It takes only the package in the directory ONLY, or all if that is empty.
// It writes OUT/overlay.json, with which the go command finds that program in CURRENT/released. One
// program links far sooner than a test binary for each package. An Example that uses private names
// is no program that a user could have written; it is left out and listed.
package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path"
	"path/filepath"
	"strings"
)

const programFormat = `package main
import ("os"; "regexp"; "testing")
%s
func in(dir string, example func()) func() {
	return func() {
		if err := os.Chdir(dir); err != nil { panic(err) }
		example()
	}
}
func main() { testing.Main(regexp.MatchString, nil, nil, []testing.InternalExample{
%s}) }
`

type program struct {
	module, released, current, out string

	overlay        map[string]string
	imports, calls []string
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: examples MODULE RELEASED CURRENT OUT ONLY")
	}
	p := &program{module: os.Args[1], released: os.Args[2], current: os.Args[3], out: os.Args[4], overlay: map[string]string{}}
	only := os.Args[5]
	if only == "" {
		check(fs.WalkDir(os.DirFS(p.released), ".", p.visit))
	} else {
		p.addPackage(only)
	}
	if len(p.imports) == 0 {
		log.Fatalf("found no Examples in %s", filepath.Join(p.released, only))
	}
	p.addFile("released/main.go", fmt.Sprintf(programFormat, strings.Join(p.imports, ""), strings.Join(p.calls, "")))
	overlay, err := json.Marshal(map[string]any{"Replace": p.overlay})
	check(err)
	check(os.WriteFile(filepath.Join(p.out, "overlay.json"), overlay, 0o644))
	fmt.Printf("%d Examples of %s\n", len(p.calls), p.module)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (p *program) visit(dir string, entry fs.DirEntry, err error) error {
	if err != nil || !entry.IsDir() {
		return err
	}
	_, noModule := os.Stat(filepath.Join(p.released, dir, "go.mod"))
	if entry.Name() == "internal" || entry.Name() == "testdata" || dir != "." && noModule == nil {
		return fs.SkipDir
	}
	p.addPackage(dir)
	return nil
}

func (p *program) addPackage(dir string) {
	for _, s := range loadSources(filepath.Join(p.released, dir), path.Join(p.module, dir)) {
		p.addExamples(dir, s)
	}
}

// addExamples puts a package's Examples into a new package below it, with the same name because
// they may print that. An Example without an output comment is only compiled, as with go test.
func (p *program) addExamples(dir string, s *source) {
	kept, target, alias, run := declarations{}, path.Join(dir, "released", s.pkg.Name()), fmt.Sprint("p", len(p.imports)), false
	for _, e := range s.examples() {
		name := "Example" + e.Name
		if private := s.collect(name, declarations{}); private != "" {
			fmt.Printf("left out: %s.%s uses %s\n", dir, name, private)
			continue
		}
		s.collect(name, kept)
		if e.Output != "" || e.EmptyOutput {
			run = true
			p.calls = append(p.calls, fmt.Sprintf("{%q, in(%q, %s.%s), %q, %t},\n",
				dir+"."+name, filepath.Join(p.released, dir), alias, name, e.Output, e.Unordered))
		}
	}
	if len(kept) == 0 {
		return
	}
	if !run {
		alias = "_"
	}
	p.imports = append(p.imports, fmt.Sprintf("import %s %q\n", alias, path.Join(p.module, target)))
	for i, file := range s.tests {
		if text := s.print(file, kept); text != "" {
			p.addFile(fmt.Sprintf("%s/%d.go", target, i), text)
		}
	}
}

func (p *program) addFile(name, text string) {
	stored := filepath.Join(p.out, strings.ReplaceAll(name, "/", "-"))
	check(os.WriteFile(stored, []byte(text), 0o644))
	p.overlay[filepath.Join(p.current, name)] = stored
}
