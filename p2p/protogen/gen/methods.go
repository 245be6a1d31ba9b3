package gen

import (
	"path/filepath"
	"reflect"
	"runtime"

	"github.com/synodkit/synod/p2p/internal/dropped"
	"github.com/synodkit/synod/p2p/table"
)

// StubFile is where the command p2p/protogen puts the methods that a message still lacks, so that its table compiles before there is anything generated.
const StubFile = "protogen_stubs.go"

// methods writes what a message needs to be one, and its author has not written: Tag, AppendTo and ParseFrom.
func (m *model) methods(w *writer, spec *table.MessageSpec, t reflect.Type, coded bool) {
	put, get := "table.AppendBody(b, m)", "table.ParseBody(b, m)"
	if coded {
		put, get = "m.AppendCBOR(b)", "m.ParseCBOR(b)"
	}
	if t.NumField() == 0 {
		put, get = "b, nil", "new(table.Empty).ParseFrom(b)"
	}
	if ours(t, "Tag") {
		w.line("\n// Tag implements table.Message.\nfunc (*%s) Tag() byte { return %d }", t.Name(), spec.Tag)
	}
	if ours(t, "AppendTo") {
		w.line("\n// AppendTo implements table.Message.\nfunc (m *%s) AppendTo(b []byte) ([]byte, error) { return %s }", t.Name(), put)
	}
	if ours(t, "ParseFrom") {
		w.line("\n// ParseFrom implements table.Message.\nfunc (m *%s) ParseFrom(b []byte) error { return %s }", t.Name(), get)
	}
}

// ours says whether a method of a message is for us to write, by where it stands now: in the generated file or among the stubs.
func ours(t reflect.Type, method string) bool {
	m, ok := reflect.PointerTo(t).MethodByName(method)
	if !ok {
		return false
	}
	name := fileOf(m)
	return name == CodeFile || name == StubFile
}

// besideInherited names a field that is lost because t has AppendTo from an embedded field, or is empty.
func besideInherited(t reflect.Type) string {
	for _, f := range dropped.Beside(t, dropped.AppendTo) {
		if dropped.Carries(f) {
			return f.Name
		}
	}
	return ""
}

func fileOf(m reflect.Method) string {
	pc := m.Func.Pointer()
	file, _ := runtime.FuncForPC(pc).FileLine(pc)
	return filepath.Base(file)
}
