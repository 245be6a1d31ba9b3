// Package growth has only tests. They count what a job costs at a small size and at ten times that,
// and fail if the cost grows more than the job needs. To cover another cost, add a row to TestCostsStayLevel.
// TestWhatUsersWaitFor holds the round trips of long jobs, and the benchmarks print processor times.
//
// # Concurrency
//
// The tests run one at a time.
//
// # Errors
//
// A failure names the cost, both counts and the limit.
//
// # Limits
//
// The networks are simulated, and times are virtual.
package growth
