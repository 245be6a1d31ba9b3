package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

const stubbedText = `package p

type (
	Plain        struct{ N int }
	Bare         struct{}
	Whole        struct{ N int }
	Half         struct{ N int }
	Foreign      struct{ table.Empty }
	OfMessage    struct{ Plain }
	OfCodec      struct{ codec }
	OfEmbedder   struct{ embedder }
	OfUnknown    struct{ elsewhere }
	OfData       struct{ data }
	Holder       struct{ Inner Plain }
	codec        struct{}
	embedder     struct{ table.Empty }
	data         struct{ N int }
	unused       struct{}
	Generic[T any] struct{}
	Number       int
)

func (*Whole) Tag() byte
func (Whole) AppendTo()
func (*Whole) ParseFrom()
func (*Half) ParseFrom()
func (*codec) AppendTo()
func (*Generic[T]) Tag() byte
func free()

var _ = []any{
	new(Plain), table.New[Plain], table.New[Bare], new(Whole), new(Half), new(Foreign), new(OfMessage), new(OfCodec),
	new(OfEmbedder), new(OfUnknown), new(OfData), new(Holder), new(Number), new(Generic), other(unused),
}
`

func TestStubsAreOnlyTheMethodsThatAMessageLacks(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", stubbedText, parser.SkipObjectResolution)
	require.NoError(t, err)
	found := &messages{structs: map[string]*ast.StructType{}, methods: map[string]bool{}}
	found.read(file)
	text := string(found.stubs())
	stubs := map[string]string{}
	for _, m := range regexp.MustCompile(`func \(m \*(\w+)\) (\w+)`).FindAllStringSubmatch(text, -1) {
		stubs[m[1]] += m[2] + " "
	}
	const all, tag = "Tag AppendTo ParseFrom ", "Tag "
	require.Equal(t, map[string]string{
		"Plain": all, "Bare": all, "OfData": all, "Holder": all, "Half": "Tag AppendTo ",
		"Foreign": tag, "OfMessage": tag, "OfCodec": tag, "OfEmbedder": tag, "OfUnknown": tag,
	}, stubs)
	require.Contains(t, text, "func (m *Bare) AppendTo(b []byte) ([]byte, error) { return b, nil }")
	require.Contains(t, text, "func (m *Plain) AppendTo(b []byte) ([]byte, error) { return protogentable.AppendBody(b, m) }")
}
