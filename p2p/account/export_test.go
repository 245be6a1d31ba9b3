package account

// GreedAfter shows greedAfter to the external tests.
const GreedAfter = greedAfter

// Level shows fairLevel to the external tests.
func Level(loads []float64) float64 { return fairLevel(loads) }
