// Package persist has collections that are values: a change gives a new collection and leaves the old one as it was, so
// that one can stand in an stm.Var, be read by any number of transactions at once and be kept for as long as one likes.
// A collection that one goroutine alone uses is better off as a map or a slice, which are much cheaper to
// change; one whose parts are changed by several writers at a time is better off as a tmap.Map, because a whole
// collection in one Var makes them conflict.
//
// # Concepts
//
// A [Trie] is a map by hash; a [Sorted] is one in the order of its keys, with ranges in both directions; a [Seq] holds
// values by consecutive numbers, with holes. Their zero values are ready and empty. They are small structs, copied as an
// int is. If the order does not matter take a Trie, which finds a key in less than half the time.
//
// An Edit ([TrieEdit], [SortedEdit], [SeqEdit]) makes many changes at once: what it has made itself it changes in place, what it has
// found it copies. It is a private scratch; taking its value out costs nothing and ends its right to what it has made.
//
// # Hashes and order
//
// A Trie needs a hash that is the same at every run, because the order of iteration follows from it. Strings, integers
// and arrays of bytes have one ready ([ReadyHash]), also as named types; for others give one ([NewTrie]), made for
// instance of [HashString], [HashUint64] and [Combine]. Iteration goes by ascending hash and so follows from the content
// alone, not from how it came about. Arrays of bytes use their own bits, which makes that their order as big-endian
// numbers; they are taken to be hashes, and cost more if they have long common prefixes.
//
// A Sorted needs an order. Strings, numbers, arrays and slices of bytes have one ready, also as named types, bytes the
// lexical one; for others give one ([NewSorted]), often a method: time.Time.Compare. Slices that are keys must not be
// written to.
//
// # Chosen keys
//
// Whoever chooses keys can choose them to have one hash. What it brings:
//
//   - integers: no two have one hash; a Trie of them is at most 13 levels deep;
//   - arrays of N bytes: all bytes count, so at most 1.625 N levels, rounded up to 13 for each 8 bytes (52 for 32 bytes);
//   - strings: those of one hash are told apart by their SHA-256, so 13 levels and then the logarithm of the number of
//     such strings, 65 at most; each step among them costs a SHA-256;
//   - a given hash function: keys of one hash stand in one list below 13 levels: an operation on one of c such keys costs
//     O(c). If strangers choose such keys, hash them with a key of your own, or with a cryptographic function.
//
// A Sorted has no bad keys: of n it has at most 1 + log9(n/2) levels, eight for 10 million.
//
// # Concurrency
//
// A value may be read, and new ones made of it, by any number of goroutines at once. An edit belongs to one goroutine.
//
// # Costs
//
// The depth of a Trie or a Seq is the logarithm of its size to base 32. Keys and values stand in the nodes, which are
// copied: large values belong behind pointers. A Seq keeps up to 31 values alive beyond each of its ends. Measurements
// are in docs/performance.md.
//
// # Limits
//
// Keys of a Trie must equal themselves (no NaN; in a Sorted that is the lowest number). The numbers of a Seq end at 2^63.
//
// # Errors
//
// Misuse panics: a type without a ready hash in a Trie to which none was given, or without a ready order in a Sorted;
// Seq.Set below Lo; numbers above 2^63.
//
// # Sources
//
// Bagwell, Ideal Hash Trees (2001); Steindorfer, Vinju, Optimizing Hash-Array Mapped Tries (2015), for the two arrays
// and the canonical form; Bayer, McCreight, Organization and Maintenance of Large Ordered Indexes (1972), for the nodes
// of a Sorted; Clojure's PersistentVector, for the tail, and its transients, for edits.
package persist
