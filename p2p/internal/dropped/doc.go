// Package dropped finds the fields of a message that its encoding would leave out without an error.
// The generator of codecs judges types with [CheckType], [Beside] and [Carries]. table.AppendBody judges values
// with [CheckGenerated] and [CheckReflected], so a field that is zero never causes a refusal there.
//
// # Concurrency
//
// The package has no state.
//
// # Errors
//
// An error names the field, gives the cause and says what to change.
//
// # Limits
//
// A type that declares its encoding answers for its round trip. An unexported field counts as data
// only within a cbor.Item whose own encoding carries it. Values in interfaces are not examined.
package dropped
