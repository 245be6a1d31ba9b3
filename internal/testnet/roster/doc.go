// Package roster gives the state of each validator, for the validators command and the dashboard.
//
// [Read] combines three answers of one node: the seats, the participation, and the records of package
// staking if the ledger has them. Only the seats are required. What a public port or
// a ledger does not serve is left out, and Roster.Notes says so.
//
// The answers are not of one moment. Names come from the node, so a caller must treat them as text.
package roster
