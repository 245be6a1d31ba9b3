package tidy

import "strings"

func commentLinePlants() map[string][]plant {
	file := func(lines int, line string) string { return "package stm\n" + strings.Repeat(line, lines-1) }
	function := func(lines int, line string) string {
		return "package stm\n\nfunc f() {\n" + strings.Repeat(line, lines-2) + "}\n"
	}
	const (
		commentAbove  = "// why\nvar _ int\n"
		blockAbove    = "/* why,\nat length */\nvar _ int\n"
		commentBeside = "var _ int // why\n"
	)
	return map[string][]plant{
		"file": {
			{name: "500 lines and comments", tree: file(500, commentAbove)},
			{name: "500 lines and block comments", tree: file(500, blockAbove)},
			{name: "501 lines and comments", tree: file(501, commentAbove), want: []string{"stm/x.go:501: 501 lines"}},
			{name: "501 lines with comments", tree: file(501, commentBeside), want: []string{"stm/x.go:501: 501 lines"}},
		},
		"function": {
			{name: "70 lines and comments", tree: function(70, commentAbove)},
			{name: "71 lines and comments", tree: function(71, commentAbove), want: []string{"stm/x.go:3: f has 71 lines"}},
			{name: "71 lines with comments", tree: function(71, commentBeside), want: []string{"stm/x.go:3: f has 71 lines"}},
			{name: "71 lines before a comment", tree: function(71, "f()\n") + "\n// why\n", want: []string{"stm/x.go:3: f has 71 lines"}},
		},
	}
}
