package erasetest

import "reflect"

// LostFields sets every field of the struct config that is zero, erases it, and returns the names of
// the fields that are zero in the result. The caller must set the fields of interface type.
func LostFields[C, E any](config C, erase func(C) E) (lost []string) {
	fill(reflect.ValueOf(&config).Elem())
	for field, value := range reflect.ValueOf(erase(config)).Fields() {
		if value.IsZero() {
			lost = append(lost, field.Name)
		}
	}
	return lost
}

func fill(v reflect.Value) {
	switch kind := v.Kind(); {
	case !v.CanSet():
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field)
		}
	case !v.IsZero():
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString("set")
	case kind == reflect.Array && v.Len() > 0:
		fill(v.Index(0))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case kind == reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), nil))
	}
}
