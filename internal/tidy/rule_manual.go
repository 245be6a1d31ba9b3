package tidy

import (
	"io/fs"
	"iter"
	"maps"
	"path"
	"regexp"
	"strings"
	"unicode"
)

const readmeWordsMax = 900

func readmeLengthRule() Rule {
	return Rule{
		Name:  "length",
		Holds: "README.md has at most 900 words",
		Tree: func(p *Pass) {
			if n := len(strings.Fields(p.Tree.Prose["README.md"])); n > readmeWordsMax {
				p.ReportLine("README.md", 1, "%d words, limit is %d: move detail to a page under docs", n, readmeWordsMax)
			}
		},
	}
}

func packagesRule() Rule {
	const page = "docs/packages.md"
	return Rule{
		Name:  "packages",
		Holds: page + ", or the README of its top-level folder, lists every public package",
		Package: func(p *Pass, pkg *Package) {
			internal := strings.Contains("/"+pkg.Dir+"/", "/internal/")
			folder, _, _ := strings.Cut(pkg.Dir, "/")
			lists := p.Tree.Prose[page] + p.Tree.Prose[folder+"/README.md"]
			if !internal && !strings.Contains(lists, "`"+pkg.Dir+"`") {
				p.ReportLine(page, 1, "does not list `%s`: add it to its layer", pkg.Dir)
			}
		},
	}
}

func indexRule() Rule {
	const front = "docs/README.md"
	return Rule{
		Name:  "index",
		Holds: front + ", or the README of its own folder, links every page under docs",
		Tree: func(p *Pass) {
			listed := map[string]bool{front: true}
			for index, text := range p.Tree.Prose {
				if !strings.HasPrefix(index, "docs/") || path.Base(index) != "README.md" {
					continue
				}
				for _, link := range links(text) {
					file, _, _ := strings.Cut(link, "#")
					page := path.Join(path.Dir(index), file)
					if index == front || page != index && path.Dir(page) == path.Dir(index) {
						listed[page] = true
					}
				}
			}
			for page := range p.Tree.Prose {
				if strings.HasPrefix(page, "docs/") && !listed[page] {
					p.ReportLine(page, 1, "no index links this page: list it in %s, or in the README of its folder", front)
				}
			}
		},
	}
}

func linkRule() Rule {
	mention := regexp.MustCompile(`\bdocs/[\w./-]+\.md\b`)
	return Rule{
		Name:  "link",
		Holds: "every relative Markdown link, and every page named in a Go comment, exists",
		Tests: true,
		Tree: func(p *Pass) {
			pages := p.Tree.allProse()
			for page, text := range pages {
				for number, link := range links(text) {
					if !p.Tree.resolves(pages, page, link) {
						p.ReportLine(page, number, "link to %s is broken: no such file or heading", link)
					}
				}
			}
		},
		File: func(p *Pass, f *File) {
			for _, group := range f.AST.Comments {
				for _, page := range mention.FindAllString(group.Text(), -1) {
					if _, ok := p.Tree.Prose[page]; !ok {
						p.Report(f, group.Pos(), "%s does not exist: name the page that replaced it", page)
					}
				}
			}
		},
	}
}

func runbookRule() Rule {
	const file, opening = "deploy/alerts.yaml", "- alert: "
	annotation := regexp.MustCompile(`(?m)^ +runbook_url: "(.+#.+)"$`)
	return Rule{
		Name:  "runbook",
		Holds: "every alert in " + file + " links the section of the manual that has its remedy",
		Tree: func(p *Pass) {
			text, _ := fs.ReadFile(p.Tree.fsys, file) // a nested module has no alerts
			parts := strings.Split(string(text), opening)
			line := 1 + strings.Count(parts[0], "\n")
			for _, alert := range parts[1:] {
				name, _, _ := strings.Cut(alert, "\n")
				switch link := annotation.FindStringSubmatch(alert); {
				case link == nil:
					p.ReportLine(file, line, `%s links no remedy: add runbook_url: "docs/PAGE.md#HEADING"`, name)
				case !p.Tree.resolves(p.Tree.Prose, "README.md", link[1]):
					p.ReportLine(file, line, "the link of %s to %s is broken: no such file or heading", name, link[1])
				}
				line += strings.Count(alert, "\n")
			}
		},
	}
}

// resolves reports whether a link on a page leads to a file, and to a heading if it names one.
func (t *Tree) resolves(pages map[string]string, page, link string) bool {
	file, fragment, hasFragment := strings.Cut(link, "#")
	if file != "" {
		page = path.Join(path.Dir(page), file)
	}
	if !hasFragment {
		_, err := fs.Stat(t.fsys, page)
		return err == nil
	}
	for _, line := range proseLines(pages[page]) {
		if strings.HasPrefix(line, "#") && anchor(line) == fragment {
			return true
		}
	}
	return false
}

// allProse returns the prose of the module and of those below it, by its path from the module's root.
func (t *Tree) allProse() map[string]string {
	pages := maps.Clone(t.Prose)
	for dir, nested := range t.Nested {
		for page, text := range nested.allProse() {
			pages[path.Join(dir, page)] = text
		}
	}
	return pages
}

// anchor returns the URL fragment of a Markdown heading.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(strings.TrimLeft(heading, "#")))
}

// links yields the targets of a page's relative links, with the numbers of their lines.
func links(text string) iter.Seq2[int, string] {
	code := regexp.MustCompile("`[^`]*`")
	link := regexp.MustCompile(`\]\(([^):]+)\)`) // a target with a scheme is left out
	return func(yield func(int, string) bool) {
		for number, line := range proseLines(text) {
			for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(line, ""), -1) {
				if !yield(number, m[1]) {
					return
				}
			}
		}
	}
}

// proseLines yields the lines outside fenced code blocks, with their numbers.
func proseLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		fenced := false
		for i, line := range strings.Split(text, "\n") {
			if strings.HasPrefix(strings.TrimSpace(line), "```") {
				fenced = !fenced
			} else if !fenced && !yield(i+1, line) {
				return
			}
		}
	}
}
