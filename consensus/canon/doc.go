// Package canon gives Go values canonical bytes by their types alone: for a store, for the wire between programs that know the same types, and as a
// value's identity. It needs no tags, no generated code and no names of fields in the bytes. For formats that others are to read,
// or that change while programs run, take CBOR (package chain).
//
// # Concepts
//
// A [Plan] belongs to a type: booleans, integers and floats, strings, arrays, structs, slices, pointers of these, and what has AppendBinary and
// UnmarshalBinary. Integers have their full length, little end first; strings and slices are preceded by theirs in four bytes; a pointer by
// whether it is one. Unexported fields count. Equal values have equal bytes, but nil and empty slices have the same, and no value's bytes are the
// beginning of another's of its type. A [Codec] adds which of several types a message has.
//
// A struct that only inherits AppendBinary from an embedded field is encoded field by field, so that
// its other fields are kept. If an unexported field has no encoding, the inherited method is used.
//
// # Concurrency
//
// A Plan or Codec does not change once it is made: any number of goroutines may use it.
//
// # Errors
//
// A type without a plan panics when the plan is made: maps, functions, channels, interfaces, types that contain themselves. Bytes from outside
// never do: [ErrMessage].
//
// # Limits
//
// What is decoded takes no more memory than a small multiple of its bytes. The caller bounds those.
//
// An int or uint takes 8 bytes on every machine, and a 32-bit machine refuses one that does not fit.
// Use a type of fixed size for a value that all members must accept or refuse alike.
package canon
