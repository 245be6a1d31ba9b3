package gen

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/roundtrip"
	"github.com/synodkit/synod/p2p/internal/dropped"
	"github.com/synodkit/synod/p2p/table"
)

// checkCodec refuses a message whose generated encoding would leave out a field. Reflection is no
// way out: it does not call AppendCBOR, so it would change the bytes of the message's other items.
// A message that gets no code is checked again by table.AppendBody when it is sent.
func checkCodec(spec *table.MessageSpec) error {
	if bare(spec) || byHand(spec.New()) {
		return nil
	}
	var c codec
	t := reflect.TypeOf(spec.New()).Elem()
	switch {
	case c.structure("m", t):
		return cmp.Or(c.lost, dropped.CheckMessage(t, true))
	case ours(t, "AppendTo"):
		return dropped.CheckMessage(t, false)
	}
	return nil // its author's AppendTo may send any field
}

// checkEmbedded returns an error if t embeds data that flat does not list.
func checkEmbedded(t reflect.Type) error {
	for f := range t.Fields() {
		if !f.Anonymous || !dropped.Carries(f) {
			continue
		}
		var err error
		switch flattened := isFlattened(f); {
		case flattened && !isOpaque(f.Type):
			err = checkEmbedded(f.Type)
		case flattened || !f.IsExported():
			err = fmt.Errorf("the embedded field %s of %v would not be sent: give it an exported name in a new version, "+
				"or keep the encoding with the tag `cbor:\"-\"`", f.Name, t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isFlattened reports whether the fields of f take its place in the encoding.
func isFlattened(f reflect.StructField) bool {
	name, _, _ := strings.Cut(f.Tag.Get("cbor"), ",")
	return name == "" && f.Anonymous && f.Type.Kind() == reflect.Struct && !isItem(f.Type)
}

// isOpaque reports whether the struct t has fields that only its marshalling method can reach, as time.Time does.
func isOpaque(t reflect.Type) bool {
	return roundtrip.Encoders(t) != 0 && slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool {
		return !f.IsExported() && !f.Anonymous && f.Name != "_" && f.Tag.Get("cbor") != "-"
	})
}
