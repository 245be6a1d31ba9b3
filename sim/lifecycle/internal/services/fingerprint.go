package services

import (
	"cmp"
	"encoding"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"time"
)

// digest is the checksum and the length of some bytes.
type digest struct {
	Sum   uint32
	Bytes int
}

func (d *digest) Write(p []byte) (int, error) {
	d.Sum, d.Bytes = crc32.Update(d.Sum, crc32.IEEETable, p), d.Bytes+len(p)
	return len(p), nil
}

// fingerprint returns a digest of a command or a result that does not depend on the release's types:
// fields count by name, and zero ones are left out.
func fingerprint(value any) digest { return fingerprintOf(reflect.ValueOf(value)) }

func fingerprintOf(v reflect.Value) (d digest) {
	if !v.IsValid() || v.IsZero() {
		return d
	}
	if v.Kind() == reflect.Pointer {
		return labelled("pointer", fingerprintOf(v.Elem()))
	}
	switch x := v.Interface().(type) {
	case []byte:
		_, _ = d.Write(x) // a digest does not fail
		return d
	case time.Time:
		fmt.Fprint(&d, x.Format(time.RFC3339Nano))
		return d
	case encoding.BinaryMarshaler:
		raw, _ := x.MarshalBinary() // the service reports that failure
		return fingerprint(raw)
	}
	add := func(label any, part digest) { // in any order
		part = labelled(label, part)
		d.Sum, d.Bytes = d.Sum+part.Sum, d.Bytes+part.Bytes
	}
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if name, _, _ := strings.Cut(cmp.Or(field.Tag.Get("cbor"), field.Tag.Get("json")), ","); field.IsExported() && name != "-" {
				if part := fingerprintOf(value); part.Bytes > 0 {
					add(cmp.Or(name, field.Name), part)
				}
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			add(i, fingerprintOf(v.Index(i)))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			add(fingerprintOf(key), fingerprintOf(value))
		}
	default:
		fmt.Fprint(&d, v)
	}
	return d
}

func labelled(label any, d digest) digest {
	return digest{crc32.ChecksumIEEE(fmt.Append(nil, label, " ", d.Sum)), d.Bytes + 2}
}
