// Package tamper lets a fuzzer edit one message in a run of four real replicas.
//
// Random bytes hardly ever pass a decoder and a signature check. So a fuzzer's input is an [Edit] of
// a message that the protocol has produced, and the other replicas accept every signature of the
// member that sent it. The edited message thus reaches the protocol's admission checks and its rules.
//
// # Errors
//
// [Run] returns what went wrong. Runs are deterministic and share nothing.
//
// # Limits
//
// There are no sessions: once per tick, every message goes to all of its receivers. Members never
// change, and a log protocol gets no commands.
package tamper
