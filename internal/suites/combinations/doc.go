// Package combinations tests that Synod's modules compose. It puts random sets of the public servers on one network,
// and of the storing modules on one store. Each part must work as it does alone, also after a crash and after an orderly
// restart. Or else the later part must fail at its start and name the remedy, and must work once that is applied.
//
// Add each new server or storing module to the table in parts_test.go.
package combinations
