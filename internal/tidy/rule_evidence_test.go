package tidy

func evidencePlants() map[string][]plant {
	const comment = "-- stm/x.go --\npackage stm\n\n// A lie is refused\n// (TestLiar).\n"
	const nested = "-- a/go.mod --\nmodule a\n-- a/b/x_test.go --\npackage b\n"
	return map[string][]plant{
		"evidence": {
			{name: "test nowhere", tree: "-- docs/guide.md --\n\nshown by p2p/sync.TestLiar\n", want: []string{"docs/guide.md:2: p2p/sync.TestLiar does not exist"}},
			{name: "test of another package", tree: "-- docs/guide.md --\nshown by stm.TestLiar\n-- env/x_test.go --\npackage env\nfunc TestLiar() {}\n", want: []string{"docs/guide.md:1: does not exist"}},
			{name: "test named", tree: "-- docs/guide.md --\nshown by p2p/sync.TestLiar\n-- p2p/sync/x_test.go --\npackage sync_test\nfunc TestLiar() {}\n"},
			{name: "comment without its test", tree: comment + "func TestLiars() {}\n", want: []string{"stm/x.go:4: TestLiar does not exist"}},
			{name: "comment in a nested module", tree: nested + "// See FuzzLiar.\n", want: []string{"a/b/x_test.go:2: FuzzLiar does not exist"}},
			{name: "comment with a test elsewhere", tree: comment + nested + "func TestLiar() {}\n"},
			{name: "comment about a field", tree: comment + "type Params struct{ TestLiar bool }\n"},
			{name: "comment about another project", tree: comment, policy: plantPolicy + "allow evidence stm TestLiar # of another project\n"},
		},
	}
}
