package main

import (
	"go/ast"
	"go/types"
	"strings"
)

// jsonValue is also the type of json.RawMessage.
const jsonValue = "encoding/json/jsontext.Value"

// standard evaluates a builtin, or a function of the standard library that writes or copies.
func (f *flow) standard(call *ast.CallExpr, receiver location, args []*sharing) (result *sharing, ok bool) {
	first := nth(args, 0)
	name := f.calleeName(call)
	switch name {
	case "append":
		return either(f.appends(call, first), nth(f.packed(call, args), 1).cloned()), true
	case "slices.AppendSeq":
		return f.appends(call, first), true
	case "slices.Insert":
		if first.shared() && first.clipped {
			return first.cloned(), true
		}
		return f.rewrites(call, first), true
	case "slices.Delete", "slices.DeleteFunc", "slices.Compact", "slices.CompactFunc", "slices.Replace":
		return f.rewrites(call, first), true
	case "copy", "maps.Copy":
		f.changes(call, 0, first)
		if !first.shared() {
			f.store(f.locate(call.Args[0]), either(first, nth(args, 1).cloned()))
		}
		return nil, true
	case "delete", "clear", "maps.DeleteFunc", "maps.Insert",
		"slices.Sort", "slices.SortFunc", "slices.SortStableFunc", "slices.Reverse",
		"sort.Strings", "sort.Ints", "sort.Float64s", "sort.Slice", "sort.SliceStable", "sort.Sort", "sort.Stable":
		f.changes(call, 0, first)
		return nil, true
	case "container/heap.Init", "container/heap.Push", "container/heap.Pop", "container/heap.Fix", "container/heap.Remove":
		f.changesHeap(call, first)
		return nil, true
	case "encoding/json.Unmarshal", "encoding/json/v2.Unmarshal", "encoding/json/v2.UnmarshalRead", "encoding/json/v2.UnmarshalDecode":
		f.changes(call, 1, nth(args, 1))
	case "encoding/json.Decoder.Decode":
		f.changes(call, 0, first)
	case jsonValue + ".Compact", jsonValue + ".Indent", jsonValue + ".Format", jsonValue + ".Canonicalize":
		if receiver.value.shared() { // they write into the old bytes
			f.written(receiver.value, call, types.ExprString(call.Fun), "change a copy from Clone, and Set that", nil)
		}
	case "new":
		return holding(pointee, first), true
	case "sort.Reverse":
		return first, true
	case "slices.Clip":
		return first.withClipped(true), true
	case "slices.Grow":
		if first.shared() && first.clipped {
			return first.cloned(), true
		}
		return first, true
	case "slices.Clone", "slices.Repeat", "maps.Clone", "maps.Collect":
		return first.cloned(), true
	case "slices.Concat":
		return nth(f.packed(call, args), 0).part(elements).cloned(), true
	case "slices.Chunk":
		return holding(elements, first.withClipped(true)), true
	case "maps.Keys":
		return holding(elements, first.part(mapKeys)), true
	}
	pkg, _, _ := strings.Cut(name, ".")
	switch {
	case (pkg == "fmt" || pkg == "strconv" || pkg == "encoding/binary" || pkg == "encoding/json/jsontext") && strings.Contains(name, ".Append"):
		return f.appends(call, first), true
	case pkg == "encoding/binary" && strings.Contains(name, ".Put"):
		f.changes(call, 0, first)
	case receiver.memory.shared() && f.changesReceiver(call):
		f.written(receiver.memory, call, types.ExprString(call.Fun), "put the result into a new value, and Set that", nil)
	}
	return nil, f.builtin(call) != ""
}

// changesReceiver recognizes the methods that change a buffer, a list or a big number.
func (f *flow) changesReceiver(call *ast.CallExpr) bool {
	k, _, fn := f.known(call)
	if !hasPointerReceiver(fn) {
		return false
	}
	if fn.Pkg().Path() == "math/big" { // it calls the receiver z where that takes the result
		return fn.Signature().Recv().Name() == "z"
	}
	return k.rule == ruleRerun && fn.Pkg().Path() != "sync/atomic"
}

func (f *flow) appends(call *ast.CallExpr, to *sharing) *sharing {
	if to.shared() && !to.clipped && len(call.Args) > 1 {
		text := types.ExprString(call.Args[0])
		f.written(to, call, "the append to "+text, "append to slices.Clip("+text+"), which copies", f.clipFix(call))
	}
	return to.cloned()
}

// rewrites checks a call that changes a slice and returns it.
func (f *flow) rewrites(call *ast.CallExpr, s *sharing) *sharing {
	if s.shared() {
		instead := "give it slices.Clone(" + types.ExprString(call.Args[0]) + ")"
		f.written(s, call, types.ExprString(call.Fun), instead, nil)
	}
	return s.cloned()
}

// changes checks a call that changes what its argument i leads to.
func (f *flow) changes(call *ast.CallExpr, i int, s *sharing) {
	if !s.shared() || i >= len(call.Args) {
		return
	}
	arg := call.Args[i]
	if part, ok := ast.Unparen(arg).(*ast.SliceExpr); ok {
		arg = part.X
	}
	l := f.locate(arg).descend(elements, nil)
	f.written(s, call, types.ExprString(call.Fun), copyAdvice(l), nil)
}

// changesHeap checks a heap, which is usually a pointer to a slice.
func (f *flow) changesHeap(call *ast.CallExpr, h *sharing) {
	if l := f.indirect(f.locate(call.Args[0])); isReference(l.typ) {
		h = l.value
	}
	if h.shared() {
		f.written(h, call, types.ExprString(call.Fun), "change a copy from slices.Clone, and Set that", nil)
	}
}
