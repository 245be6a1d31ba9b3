package main

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
)

// messages are the structs of the table's files that it makes messages of, and the methods that all structs have there. What a message lacks is generated; until
// then the program needs something in its place.
type messages struct {
	structs map[string]*ast.StructType
	made    []string        // by new(T) or table.New[T]
	methods map[string]bool // T.Name
}

// read looks for messages in a file.
func (ms *messages) read(file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeSpec:
			if s, ok := n.Type.(*ast.StructType); ok && n.TypeParams == nil {
				ms.structs[n.Name.Name] = s
			}
		case *ast.FuncDecl:
			if n.Recv != nil {
				ms.methods[receiver(n)+"."+n.Name.Name] = true
			}
		case *ast.CallExpr:
			if f, ok := n.Fun.(*ast.Ident); ok && f.Name == "new" && len(n.Args) == 1 {
				ms.make(n.Args[0])
			}
		case *ast.IndexExpr:
			ms.make(n.Index)
		}
		return true
	})
}

func (ms *messages) make(e ast.Expr) {
	if t, ok := e.(*ast.Ident); ok && !slices.Contains(ms.made, t.Name) {
		ms.made = append(ms.made, t.Name)
	}
}

func receiver(f *ast.FuncDecl) string {
	t := f.Recv.List[0].Type
	if star, ok := t.(*ast.StarExpr); ok {
		t = star.X
	}
	if id, ok := t.(*ast.Ident); ok {
		return id.Name
	}
	return ""
}

// stubs is a file with the missing methods. A struct may have AppendTo and ParseFrom from one that it embeds.
func (ms *messages) stubs() []byte {
	var b strings.Builder
	b.WriteString(stubsText)
	stub := func(t, name, format string) {
		if !ms.methods[t+"."+name] {
			fmt.Fprintf(&b, format, t)
		}
	}
	for _, t := range ms.made {
		s := ms.structs[t]
		if s == nil {
			continue
		}
		stub(t, "Tag", "func (m *%s) Tag() byte { return protogenTags[protogenreflect.TypeOf(m)] }\n")
		if ms.inherits(s) {
			continue
		}
		body := "protogentable.AppendBody(b, m)"
		if len(s.Fields.List) == 0 {
			body = "b, nil"
		}
		stub(t, "AppendTo", "func (m *%s) AppendTo(b []byte) ([]byte, error) { return "+body+" }\n")
		stub(t, "ParseFrom", "func (m *%s) ParseFrom(b []byte) error { return protogentable.ParseBody(b, m) }\n")
	}
	return []byte(b.String())
}

// inherits reports whether s embeds anything but a struct of these files that has no encoding.
func (ms *messages) inherits(s *ast.StructType) bool {
	return slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool {
		id, _ := f.Type.(*ast.Ident)
		if len(f.Names) > 0 || id == nil || ms.structs[id.Name] == nil {
			return len(f.Names) == 0
		}
		return slices.Contains(ms.made, id.Name) || ms.methods[id.Name+".AppendTo"] || slices.ContainsFunc(ms.structs[id.Name].Fields.List,
			func(f *ast.Field) bool { return len(f.Names) == 0 })
	})
}

const stubsText = `package main

import (
	protogenreflect "reflect"

	protogentable "github.com/synodkit/synod/p2p/table"
)

var protogenTags = map[protogenreflect.Type]byte{}

func protogenTag(p *protogentable.Protocol) *protogentable.Protocol {
	for _, m := range p.Messages {
		if m.New != nil {
			protogenTags[protogenreflect.TypeOf(m.New())] = m.Tag
		}
	}
	return p
}

`
