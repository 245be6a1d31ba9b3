package cbor_test

import (
	"fmt"

	"github.com/synodkit/synod/chain/cbor"
)

// A pair of a number and a name, written and read item by item.
func Example() {
	b := cbor.AppendText(cbor.AppendUint(cbor.AppendArray(nil, 2), 500), "slot")
	fmt.Printf("%x\n", b)

	r := cbor.NewReader("pair", b)
	r.Array(2)
	n, name := r.Uint(1000), r.Text(16)
	fmt.Println(n, name, r.End())

	r = cbor.NewReader("pair", []byte{0x82, 0x18, 0x05, 0x60}) // 5, but in two bytes
	r.Array(2)
	n, name = r.Uint(1000), r.Text(16)
	fmt.Println(n, name, r.End())
	// Output:
	// 821901f464736c6f74
	// 500 slot <nil>
	// 0  cbor: not the canonical encoding: pair: not the shortest form
}

// The Set functions read into fields of any named type, and refuse a number that does not fit.
func ExampleSetInt() {
	type celsius int8
	for _, degrees := range []int64{-40, 200} {
		var reading struct {
			Temperature celsius
			Outdoors    bool
		}
		b := cbor.AppendBool(cbor.AppendInt(cbor.AppendArray(nil, 2), degrees), true)
		r := cbor.NewReader("reading", b)
		r.Array(2)
		cbor.SetInt(&r, &reading.Temperature)
		cbor.SetBool(&r, &reading.Outdoors)
		if err := r.End(); err != nil {
			fmt.Println(err)
			continue
		}
		fmt.Printf("%+v\n", reading)
	}
	// Output:
	// {Temperature:-40 Outdoors:true}
	// cbor: not the canonical encoding: reading: 200 does not fit
}
