package tidy

import "strings"

func manualPlants() map[string][]plant {
	const guide = "-- README.md --\n## Install, run `it`\n```sh\n# comment\n```\n-- docs/guides/a.md --\n# Top\n"
	const nested = guide + "-- a/go.mod --\nmodule a\n-- a/README.md --\n# Own\n"
	const folder = "-- docs/README.md --\n[decisions](adr/README.md)\n-- docs/adr/README.md --\n"
	const alerts = guide + "-- deploy/alerts.yaml --\n- alert: A\n  runbook_url: \"docs/guides/a.md#top\"\n- alert: B\n"
	return map[string][]plant{
		"runbook": {
			{name: "no link", tree: alerts + "  # runbook_url: \"docs/guides/a.md#top\"\n", want: []string{"deploy/alerts.yaml:3: B links no remedy"}},
			{name: "a whole page", tree: alerts + "  runbook_url: \"docs/guides/a.md\"\n", want: []string{"deploy/alerts.yaml:3: B links no remedy"}},
			{name: "no page", tree: alerts + "  runbook_url: \"docs/a.md#top\"\n", want: []string{"deploy/alerts.yaml:3: docs/a.md#top"}},
			{name: "no heading", tree: alerts + "  runbook_url: \"docs/guides/a.md#end\"\n", want: []string{"deploy/alerts.yaml:3: #end"}},
			{name: "valid", tree: alerts + "  runbook_url: \"README.md#install-run-it\"\n"},
		},
		"length": {
			{name: "901 words", tree: "-- README.md --\n" + strings.Repeat("a ", 901), want: []string{"README.md:1: 901 words"}},
			{name: "900 words", tree: "-- README.md --\n" + strings.Repeat("a ", 900)},
		},
		"packages": {
			{name: "missing", tree: "-- docs/packages.md --\n`stm/tmap`\n-- stm/x.go --\npackage stm\n", want: []string{"docs/packages.md:1: `stm`"}},
			{name: "in its folder's README", tree: "-- stm/README.md --\n`stm`\n-- stm/x.go --\npackage stm\n"},
			{name: "in another README", tree: "-- p2p/README.md --\n`stm`\n-- stm/x.go --\npackage stm\n", want: []string{"docs/packages.md:1: `stm`"}},
			{name: "listed or internal", tree: "-- docs/packages.md --\n`stm`\n-- stm/x.go --\npackage stm\n-- stm/internal/a/x.go --\npackage a\n"},
		},
		"index": {
			{name: "unlisted", tree: "-- docs/README.md --\n`[a](a.md)`\n-- docs/a.md --\n", want: []string{"docs/a.md:1: no index"}},
			{name: "linked by a page", tree: "-- docs/README.md --\n[a](a.md)\n-- docs/a.md --\n[b](b.md)\n-- docs/b.md --\n", want: []string{"docs/b.md:1: no index"}},
			{name: "unlisted folder", tree: "-- docs/adr/README.md --\n[top](README.md) [a](a.md)\n-- docs/adr/a.md --\n", want: []string{"docs/adr/README.md:1: no index"}},
			{name: "in another folder's README", tree: folder + "[b](../b.md)\n-- docs/b.md --\n", want: []string{"docs/b.md:1: no index"}},
			{name: "in its folder's README", tree: folder + "[a](a.md#top)\n-- docs/adr/a.md --\n-- stm/README.md --\n"},
		},
		"link": {
			{name: "no file", tree: guide + "[`x`](../README.md)\n", want: []string{"docs/guides/a.md:2: ../README.md"}},
			{name: "no heading", tree: guide + "[x](../../README.md#comment)\n", want: []string{"docs/guides/a.md:2: #comment"}},
			{name: "in a nested module", tree: nested + "[x](../docs/b.md)\n", want: []string{"a/README.md:2: ../docs/b.md"}},
			{name: "across modules", tree: nested + "[x](../docs/guides/a.md#top)\n-- docs/b.md --\n[y](../a/README.md#own)\n"},
			{name: "stale comment", tree: "package stm\n\n// See docs/old.md.\n", want: []string{"stm/x.go:3: docs/old.md"}},
			{name: "valid", tree: guide + "[a](../../README.md#install-run-it) [b](#top) [c](..) [d](https://example.com)\n"},
			{name: "code", tree: guide + "`Retry[R](tx)`\n```go\nRetry[R](tx)\n```\n"},
		},
	}
}
