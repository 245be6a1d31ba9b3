// Package quinttrace replays traces of a Quint specification against a protocol's production rules.
//
// A specification has the variables setup, processes and last. Each step gives one process an input,
// and lets it fire rules until none holds. The replay gives the same input to a running rule.Module,
// and requires the same messages and the same state. So a rule that fires too early fails just as one
// that does not fire.
//
// # Errors
//
// A deviation names its trace, and lists the inputs of the process up to it.
//
// # Limits
//
// .ci/quint generates the traces. Without them the tests are skipped.
package quinttrace
