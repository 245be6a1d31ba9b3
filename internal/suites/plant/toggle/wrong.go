package toggle

import "cmp"

// Less returns a < b, or a <= b if the check is disabled. The check acts only on equal operands.
func Less[T cmp.Ordered](check string, a, b T) bool {
	return a < b || a == b && !process.acts(check)
}

// AtMost returns a <= b, or a < b if the check is disabled. The check acts only on equal operands.
func AtMost[T cmp.Ordered](check string, a, b T) bool {
	return a < b || a == b && process.acts(check)
}

// Greater is like [Less] for a > b.
func Greater[T cmp.Ordered](check string, a, b T) bool { return Less(check, b, a) }

// AtLeast is like [AtMost] for a >= b.
func AtLeast[T cmp.Ordered](check string, a, b T) bool { return AtMost(check, b, a) }

// Min returns the least of two or more values, without the one whose check is disabled. Each value has
// a check, or the empty name. A check acts only if its value is less than all others.
func Min[T cmp.Ordered](checks []string, values ...T) T {
	return extreme(checks, values, func(a, b T) T { return min(a, b) })
}

// Max is like [Min] for the greatest value.
func Max[T cmp.Ordered](checks []string, values ...T) T {
	return extreme(checks, values, func(a, b T) T { return max(a, b) })
}

func extreme[T cmp.Ordered](checks []string, values []T, choose func(a, b T) T) T {
	var chosen T
	for i, value := range values {
		others := values[(i+1)%len(values)]
		for j, other := range values {
			if j != i {
				others = choose(others, other)
			}
		}
		chosen = choose(others, value)
		if checks[i] != "" && cmp.Compare(chosen, others) != 0 && !process.acts(checks[i]) {
			return others
		}
	}
	return chosen
}

// Invert returns a condition, or its opposite if the check is disabled.
func Invert(check string, condition bool) bool {
	return condition == process.acts(check)
}
