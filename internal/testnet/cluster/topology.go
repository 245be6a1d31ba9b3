package cluster

import "slices"

const meshMax = 24

// dials lists the nodes that node i dials in a network of n. Up to meshMax nodes it is the full mesh; above, a ring with
// chords: its neighbour, the one after it, and one across, so that the degree stays at most six and the diameter small.
// Of two nodes only one dials the other.
func dials(i, n int) []int {
	if n <= meshMax {
		var out []int
		for j := i + 1; j < n; j++ {
			out = append(out, j)
		}
		return out
	}
	out := []int{(i + 1) % n, (i + 2) % n}
	across := i + n/2
	if across < n {
		out = append(out, across)
	}
	return out
}

// Bootstrap is the topology of nodes that find each other: all know the first.
func Bootstrap(i, _ int) []int {
	if i == 0 {
		return nil
	}
	return []int{0}
}

// Topology returns the nodes that node i keeps connected to in a network of n.
type Topology func(i, n int) []int

// Mesh is the topology of dials in both directions, since either end may start later.
func Mesh(i, n int) []int {
	out := dials(i, n)
	for j := range n {
		if slices.Contains(dials(j, n), i) {
			out = append(out, j)
		}
	}
	return out
}
