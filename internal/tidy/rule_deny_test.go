package tidy

func denyPlants() map[string][]plant {
	const (
		policy = "deny node sim p2p/...\n"
		node   = "-- node/x.go --\npackage node\nimport _ \"example.com/kit/env\"\n"
		others = "-- sim/x.go --\npackage sim\n-- p2p/mesh/x.go --\npackage mesh\n"
	)
	return map[string][]plant{
		"deny": {
			{name: "direct", policy: policy, tree: others + "-- node/x.go --\npackage node\nimport _ \"example.com/kit/sim\"\n",
				want: []string{"node/x.go:2: node must not link sim"}},
			{name: "indirect", policy: policy, tree: others + node + "-- env/x.go --\npackage env\nimport _ \"example.com/kit/p2p/mesh\"\n",
				want: []string{"node/x.go:2: imports env -> p2p/mesh"}},

			{name: "by the test of an import", policy: policy, tree: others + node + "-- env/x_test.go --\npackage env\nimport _ \"example.com/kit/sim\"\n"},
			{name: "by its own test", policy: policy, tree: others + "-- node/x_test.go --\npackage node\nimport _ \"example.com/kit/sim\"\n"},
			{name: "by another package", policy: policy, tree: others + "-- env/x.go --\npackage env\nimport _ \"example.com/kit/sim\"\n"},
		},
	}
}
