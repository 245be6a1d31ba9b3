package spec

// Schema describes a version of a ledger to clients in any language. Its parts name their types, so a
// type may be recursive. docs/formats.md states the encodings.
type Schema struct {
	Version    uint32          `json:"version"`
	Rules      uint32          `json:"rules"`
	Budget     uint32          `json:"budget"`
	DefaultFee uint64          `json:"default_fee"`
	Actions    []ActionSchema  `json:"actions"`
	TableTypes []TableSchema   `json:"table_types"`
	Views      []ViewSchema    `json:"views,omitempty"`
	Types      map[string]Type `json:"types"`
}

// ActionSchema names the type of an action's arguments.
type ActionSchema struct {
	Name string `json:"name"`
	Help string `json:"help,omitempty"`
	Type string `json:"type"`
}

// TableSchema names the types of a table.
type TableSchema struct {
	Name        string   `json:"name"`
	Key         string   `json:"key"`
	Value       string   `json:"value"`
	OtherValues []string `json:"other_values,omitempty"` // the types of its values in other versions

	// OfOtherVersion says that the version in force lacks the table. A query that finds nothing there fails.
	OfOtherVersion bool `json:"of_other_version,omitempty"`
}

// ViewSchema names the types of a view, which are the same in all versions.
type ViewSchema struct {
	Name     string   `json:"name"`
	Args     string   `json:"args"`
	Answer   string   `json:"answer"`
	Versions []uint32 `json:"versions"` // on whose states it answers
}

// Type describes the encoding of a value.
type Type struct {
	// Kind is bool, uint, int, bigint, float, string, bytes, address, time, list, map, optional,
	// struct, tuple or cbor.
	Kind   string      `json:"kind"`
	Bits   int         `json:"bits,omitempty"`   // of a uint, an int or a float
	Length *int        `json:"length,omitempty"` // of bytes or a list, if it is fixed
	Key    string      `json:"key,omitempty"`    // of a map
	Elem   string      `json:"elem,omitempty"`   // of a list, a map or an optional
	Fields []TypeField `json:"fields,omitzero"`  // of a struct or a tuple

	// Duration marks an int that counts nanoseconds. It is no kind, because clients refuse an unknown kind.
	Duration bool `json:"duration,omitempty"`
}

// TypeField is a field of a struct or a tuple.
type TypeField struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	IntKey *int64 `json:"int_key,omitempty"` // its key in the encoding, in place of Name
	Omit   string `json:"omit,omitempty"`    // the encoding, in hexadecimal, with which it is left out

	// These describe the flag of an action's field.
	Flag    string `json:"flag,omitempty"`
	Help    string `json:"help,omitempty"`
	Default string `json:"default,omitempty"`
	OwnText bool   `json:"own_text,omitempty"` // the flag takes a text form that the Go type defines
}
