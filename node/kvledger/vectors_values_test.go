package kvledger_test

import (
	"bytes"
	"encoding/hex"
	"maps"
	"math"
	"math/big"
	"net/netip"
	"slices"
	"time"

	fxamacker "github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/node/testnet/spec"
)

// vectorOp has every kind of type, and every tag that changes an encoding.
type (
	vectorOp struct {
		Pay     *payment `help:"Pay an account"`
		Numbers *vectorNumbers
		Texts   *vectorTexts
		Nested  *vectorNested
		Tagged  *vectorTagged
		Nothing *struct{}
	}
	vectorNumbers struct {
		Small  uint8 `default:"1" help:"a small number"`
		Signed int64
		Big    []big.Int
		Floats []float64
		Single float32
		Buy    bool
	}
	vectorTexts struct {
		ItemName string
		Data     []byte
		Digest   [2]byte
		At       time.Time
		Host     netip.Addr
		Raw      fxamacker.RawMessage
	}
	vectorNested struct {
		Pair   [2]int16
		Counts map[string]uint32
		Signs  map[int8]bool
		Tree   *vectorTree
	}
	vectorTree struct {
		_        struct{} `cbor:",toarray"`
		Label    string
		Children []vectorTree
	}
	vectorTagged struct {
		vectorMemo
		Price uint64     `json:"p"`
		Side  uint8      `cbor:"-2,keyasint"`
		Limit *uint64    `cbor:",omitzero"`
		Until time.Time  `cbor:",omitzero"`
		Kept  time.Time  `cbor:",omitempty"`
		Inner vectorMemo `cbor:",omitempty"`
		Local uint8      `cbor:"-"`
	}
	vectorMemo struct {
		Memo string `cbor:"memo,omitempty"`
	}
	vectorKey struct {
		Market string `cbor:"-"`
		Price  int32
		Serial [2]uint16
		Tag    [2]byte
	}
)

// vectorValue is a transaction in Go, and its arguments in the notation of the vectors.
type vectorValue struct {
	action string
	tx     vectorOp
	args   string
}

func vectorValues() []vectorValue {
	power := new(big.Int).Lsh(big.NewInt(1), 64)
	lowest := new(big.Int).Neg(power)
	return []vectorValue{
		{"pay", vectorOp{Pay: pay(1, 5).Pay}, `{"To":"` + key(1).Public().String() + `","Amount":"5"}`},
		{"pay", vectorOp{Pay: pay(1, 1e16+1).Pay}, `{"To":"` + key(1).Public().String() + `","Amount":"10000000000000001"}`},
		{"numbers", vectorOp{Numbers: &vectorNumbers{
			Small: 24, Signed: math.MinInt64, Big: []big.Int{{}, *power, *lowest, *new(big.Int).Not(power)},
			Floats: []float64{0, 1.5, 0x1p-24, 65504, 100000, -1.1}, Single: 0.1, Buy: true,
		}}, `{"Small":"24","Signed":"-9223372036854775808","Big":["0","18446744073709551616","-18446744073709551616","-18446744073709551617"],
			"Floats":[0,1.5,5.960464477539063e-8,65504,100000,-1.1],"Single":0.10000000149011612,"Buy":true}`},
		{"texts", vectorOp{Texts: &vectorTexts{"é😀", []byte{0, 255}, [2]byte{1, 2}, time.Unix(1e9, 0), netip.MustParseAddr("192.0.2.1"), []byte{0x81, 7}}},
			`{"ItemName":"é😀","Data":"00ff","Digest":"0102","At":"1000000000","Host":"c0000201","Raw":"8107"}`},
		{"nested", vectorOp{Nested: &vectorNested{
			Pair: [2]int16{-1, 256}, Counts: map[string]uint32{"aa": 65536, "b": 1}, Signs: map[int8]bool{-1: false, 100: true},
			Tree: &vectorTree{Label: "root", Children: []vectorTree{{Label: "leaf"}}},
		}}, `{"Pair":["-1","256"],"Counts":[["b","1"],["aa","65536"]],"Signs":[["100",true],["-1",false]],
			"Tree":{"Label":"root","Children":[{"Label":"leaf","Children":[]}]}}`},
		{"nested", vectorOp{Nested: &vectorNested{}}, `{"Pair":["0","0"],"Counts":[],"Signs":[],"Tree":null}`},
		{"tagged", vectorOp{Tagged: &vectorTagged{}}, `{"memo":"","p":"0","-2":"0","Limit":null,"Until":null,"Kept":null,"Inner":{"memo":""}}`},
		{"tagged", vectorOp{Tagged: &vectorTagged{vectorMemo{"a"}, 1, 2, new(uint64), time.Unix(0, 0), time.Unix(-1, 0), vectorMemo{"b"}, 0}},
			`{"memo":"a","p":"1","-2":"2","Limit":"0","Until":"0","Kept":"-1","Inner":{"memo":"b"}}`},
		{"nothing", vectorOp{Nothing: &struct{}{}}, `{}`},
	}
}

// schemaEncoder encodes the notation of the vectors as docs/formats.md says, without the Go types.
type schemaEncoder map[string]spec.Type

func (s schemaEncoder) encode(name string, value any) []byte {
	if value == nil {
		return deterministic(nil)
	}
	switch t := s[name]; t.Kind {
	case "bool", "string", "float":
		return deterministic(value)
	case "uint", "int", "bigint", "time":
		n, _ := new(big.Int).SetString(value.(string), 10)
		return deterministic(n)
	case "bytes", "address":
		return deterministic(must(hex.DecodeString(value.(string))))
	case "cbor":
		return must(hex.DecodeString(value.(string)))
	case "optional":
		return s.encode(t.Elem, value)
	case "list":
		out := cbor.AppendArray(nil, len(value.([]any)))
		for _, item := range value.([]any) {
			out = append(out, s.encode(t.Elem, item)...)
		}
		return out
	case "tuple":
		out := cbor.AppendArray(nil, len(t.Fields))
		for _, f := range t.Fields {
			out = append(out, s.encode(f.Type, value.(map[string]any)[f.Name])...)
		}
		return out
	case "map":
		pairs := map[string][]byte{}
		for _, pair := range value.([]any) {
			pairs[string(s.encode(t.Key, pair.([]any)[0]))] = s.encode(t.Elem, pair.([]any)[1])
		}
		return sortedMap(pairs)
	default:
		return s.encodeStruct(t, value.(map[string]any))
	}
}

func (s schemaEncoder) encodeStruct(t spec.Type, value map[string]any) []byte {
	pairs := map[string][]byte{}
	for _, f := range t.Fields {
		key := deterministic(f.Name)
		if f.IntKey != nil {
			key = deterministic(*f.IntKey)
		}
		if part := s.encode(f.Type, value[f.Name]); !bytes.Equal(part, must(hex.DecodeString(f.Omit))) {
			pairs[string(key)] = part
		}
	}
	return sortedMap(pairs)
}

// sortedMap encodes fewer than 24 pairs.
func sortedMap(pairs map[string][]byte) []byte {
	out := []byte{0xa0 + byte(len(pairs))}
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		out = slices.Concat(out, []byte(key), pairs[key])
	}
	return out
}

func deterministic(value any) []byte {
	return must(must(fxamacker.CoreDetEncOptions().EncMode()).Marshal(value))
}
