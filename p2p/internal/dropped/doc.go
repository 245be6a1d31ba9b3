// Package dropped finds the fields of a message that its encoding would leave out without an error.
//
// An unexported field is judged by its type: [CheckBody] does so for table.AppendBody and for an
// Endpoint, and [CheckMessage] for the generator of codecs. The generator finds exported fields that
// its code would lose with [CheckType], [Beside] and [Carries]. table.AppendBody finds them with
// [CheckValue], so an exported field that is zero never causes a refusal there.
//
// # Concurrency
//
// All functions are safe for concurrent use. The verdict on each type is cached.
//
// # Errors
//
// An error names the field, gives the cause and says what to change.
//
// # Limits
//
// A type that declares its encoding answers for its round trip. Under reflection, the AppendCBOR of a
// cbor.Item is no such encoding. Values in interfaces are not examined.
package dropped
