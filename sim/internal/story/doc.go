// Package story tells a failed run of several nodes in a few dozen lines: its messages, writes,
// operations and faults, in their order. Package simtest prints that in its reports.
//
// It reads the record into events, chooses those that bear on the failure, and merges broadcasts.
// The choice is a heuristic, so a story also has the faults and the last events, and marks its gaps.
// It reads only the record, and the text of the error.
//
// # Limits
//
// A story has at most about 150 events, and shows 480 bytes of each. It knows nothing of a node's memory.
package story
