package rule

import "sort"

// shortSort is the length up to which sortStable sorts by insertion, without allocating.
const shortSort = 16

// sortStable is slices.SortStableFunc with little code per type. A protocol has many types of
// pools, and the compiler generates their code again in each package that reaches them.
func sortStable[T any](xs []T, compare func(a, b T) int) {
	if len(xs) > shortSort {
		sort.SliceStable(xs, func(i, j int) bool { return compare(xs[i], xs[j]) < 0 })
		return
	}
	for i := range xs {
		for ; i > 0 && compare(xs[i], xs[i-1]) < 0; i-- {
			xs[i], xs[i-1] = xs[i-1], xs[i]
		}
	}
}
