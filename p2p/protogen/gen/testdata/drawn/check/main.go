// Command check sends random values of the messages that its arguments name, and prints what became of each.
// It fails if the generator, which now sees the compiled code, makes other code than that in the folder $GENERATED.
package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/protogen/gen/testdata/drawn"
	"github.com/synodkit/synod/p2p/table"
)

func main() {
	random := rand.New(rand.NewPCG(1, 1))
	p := drawn.Protocol()
	p.Messages = slices.DeleteFunc(p.Messages, func(spec table.MessageSpec) bool { return !slices.Contains(os.Args[1:], spec.Name) })
	files, err := gen.Files(p, gen.Config{Package: "drawn"})
	if err == nil {
		err = gen.Check(os.Getenv("GENERATED"), files[:1]) // the page differs for a message without code that embeds First
	}
	if err != nil {
		panic(err)
	}
	for _, spec := range p.Messages {
		for range 20 {
			sent := spec.New()
			fill(random, reflect.ValueOf(sent).Elem())
			fmt.Println(spec.Name, outcome(sent, spec.New()))
		}
	}
}

func outcome(sent, received table.Message) string {
	body, err := sent.AppendTo(nil)
	switch {
	case err != nil && !refusesType(sent) && arrivesUnchecked(sent, received):
		return fmt.Sprint("is refused needlessly: ", err)
	case err != nil:
		return fmt.Sprint("refused: ", err)
	}
	if err := received.ParseFrom(body); err != nil {
		return fmt.Sprint("is a violation: ", err)
	}
	if !reflect.DeepEqual(sent, received) {
		return fmt.Sprintf("was sent as %+v, and came as %+v", sent, received)
	}
	return "arrived"
}

// refusesType reports whether the message is refused for a Coin that reflection would encode, whatever its units.
func refusesType(m table.Message) bool {
	_, err := reflect.New(reflect.TypeOf(m).Elem()).Interface().(table.Message).AppendTo(nil)
	return err != nil && strings.Contains(err.Error(), ".units of ")
}

// arrivesUnchecked reports whether the message would arrive whole if table.AppendBody refused nothing.
func arrivesUnchecked(sent, received table.Message) bool {
	body, err := chain.Marshal(sent)
	if code, ok := sent.(interface {
		AppendCBOR([]byte) ([]byte, error)
		ParseCBOR([]byte) error
	}); ok {
		body, err = code.AppendCBOR(nil)
	}
	return err == nil && received.ParseFrom(body) == nil && reflect.DeepEqual(sent, received)
}

// fill sets v at random. It leaves no container empty, since an empty one need not arrive as nil.
func fill(random *rand.Rand, v reflect.Value) {
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // to set unexported fields too
	switch v.Kind() {
	case reflect.Uint8, reflect.Uint64:
		v.SetUint(random.Uint64N(3))
	case reflect.String:
		v.SetString("ab"[:random.IntN(3)])
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(random, v.Elem())
	case reflect.Map:
		value := reflect.New(v.Type().Elem()).Elem()
		fill(random, value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("key"), value)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fill(random, v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			fill(random, v.Field(i))
		}
	}
}
