package tidy

import (
	"maps"
	"path"
	"slices"
	"strings"
)

func readmeRule() Rule {
	return Rule{
		Name:  "readme",
		Holds: "every Go snippet in README.md is part of an Example that is compiled and run, every one in docs or in a top-level folder's README part of a Go file",
		Tree: func(p *Pass) {
			var examples []string
			files := p.Tree.exampleModules()
			for _, pkg := range p.Tree.Packages {
				for _, f := range pkg.Files {
					text := words(string(f.Src))
					files = append(files, text)
					if f.Test && strings.HasPrefix(path.Base(f.Path), "example") {
						examples = append(examples, text)
					}
				}
			}
			for _, name := range slices.Sorted(maps.Keys(p.Tree.Prose)) {
				switch {
				case name == "README.md":
					p.compiled(name, examples, "this snippet stands in no example_test.go: write the Example and copy it from there")
				case strings.HasPrefix(name, "docs/"), strings.Count(name, "/") == 1 && path.Base(name) == "README.md":
					p.compiled(name, files, "this snippet stands in no Go file: copy it from one that is compiled")
				}
			}
		},
	}
}

// compiled reports the snippets of a text that are in none of the sources.
func (p *Pass) compiled(name string, sources []string, problem string) {
	for _, s := range snippets(p.Tree.Prose[name]) {
		if !anyContains(sources, words(s.code)) {
			p.ReportLine(name, s.line, "%s", problem)
		}
	}
}

type snippet struct {
	line int
	code string
}

// snippets are the ```go blocks of a Markdown text.
func snippets(text string) []snippet {
	var all []snippet
	open, line := false, 0
	for raw := range strings.Lines(text) {
		line++
		switch mark := strings.TrimSpace(raw); {
		case mark == "```go":
			open = true
			all = append(all, snippet{line: line})
		case mark == "```":
			open = false
		case open:
			all[len(all)-1].code += raw
		}
	}
	return all
}

// words is text with every run of white space made one space, so that a snippet
// may be indented otherwise than its Example.
func words(text string) string { return strings.Join(strings.Fields(text), " ") }

func anyContains(texts []string, part string) bool {
	for _, t := range texts {
		if strings.Contains(t, part) {
			return true
		}
	}
	return false
}
