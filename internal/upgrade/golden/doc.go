// Package golden tests every consensus protocol against bytes that a release has produced: a sample
// of each message type, and the signed facts, certificates and stores of a simulated run under each
// version of the rules. It also pins the blocks, roots, proofs and exported state of a kvledger chain.
//
// The tests use only the public API, so they also compile in a released tree. To pin a release, copy
// this directory into its tree, run the tests there with -record DIR, and commit DIR as
// testdata/COMMIT. Never record the files of a release with later code. A file with _v030 in its name
// needs v0.3.0, and .ci/compat leaves it out of older trees.
package golden
