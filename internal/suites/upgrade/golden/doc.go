// Package golden tests every consensus protocol against bytes that a release has produced: a sample
// of each message type, and the signed facts, certificates and stores of a simulated run under each
// version of the rules. It also pins the blocks, roots, proofs and exported state of a kvledger chain,
// under Rules 0 and 1 and with staking, and the exported types that programs store. Runs under older
// consensus rules need the build tag wide.
//
// `bash .ci/compat record COMMIT golden` writes testdata/COMMIT with that release's own copy of these tests.
// Never record the files of a release with later code.
package golden
