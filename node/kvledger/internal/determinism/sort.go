package determinism

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// wholeItem is the path of an item that is compared. The path of its field adds a dot and a name.
const wholeItem = "$"

// sortedList returns what a call sorts, if only equal items tie in its order. Otherwise it returns nil.
// The items are known to differ in the field with the path unique, unless that is empty.
func (p *program) sortedList(call *ast.CallExpr, unique string) ast.Expr {
	name := strings.TrimPrefix(p.name(call.Fun), "golang.org/x/exp/")
	if len(call.Args) == 0 {
		return nil
	}
	list := call.Args[0]
	var compare func(*comparison) term
	switch {
	case isAny(name, "slices.Sort slices.Sorted sort.Strings sort.Ints"):
		return list
	case isAny(name, "slices.Sort*") && len(call.Args) == 2:
		compare = func(c *comparison) term {
			// The list changes during the sort, so the comparison must not read it.
			names := bindings{types.ExprString(list): {}}
			return c.apply(call.Args[1], []term{{side: first, path: wholeItem}, {side: second, path: wholeItem}}, names)
		}
	case isAny(name, "sort.Slice sort.SliceStable") && len(call.Args) == 2:
		compare = p.byIndex(p.definition(call.Args[1]), types.ExprString(list))
	case isAny(name, "sort.Sort sort.Stable"):
		if reverse, name := p.called(list); name == "sort.Reverse" {
			list = reverse.Args[0]
		}
		sorter := p.typeOf(list)
		if inner := p.converted(list); inner != nil {
			list = inner
		}
		if isAny(typeName(sorter), "sort.StringSlice sort.IntSlice") {
			return list
		}
		compare = p.byMethod(sorter)
	}
	if compare == nil {
		return nil
	}
	compared, isStrict := p.comparedPaths(compare)
	if !isStrict || !covers(compared, wholeItem, itemType(p.typeOf(list))) && !slices.Contains(compared, unique) {
		return nil
	}
	return list
}

// byIndex returns the comparison of a function like less(i, j int), or nil.
func (p *program) byIndex(less ast.Node, list string) func(*comparison) term {
	if less == nil {
		return nil
	}
	i := p.signature(less).Params().At(0).Name()
	j := p.signature(less).Params().At(1).Name()
	return func(c *comparison) term {
		result, _ := c.run(bodyOf(less).List, bindings{
			list: {}, i: {}, j: {},
			list + "[" + i + "]": {side: first, path: wholeItem},
			list + "[" + j + "]": {side: second, path: wholeItem},
		})
		return result
	}
}

// byMethod returns the comparison of a slice type with the method Less, or nil.
func (p *program) byMethod(sorter types.Type) func(*comparison) term {
	method, _, _ := types.LookupFieldOrMethod(sorter, true, nil, "Less")
	less, ok := method.(*types.Func)
	if !ok || p.functions[less.Origin()] == nil || !has[*types.Slice](sorter) {
		return nil
	}
	return p.byIndex(p.functions[less.Origin()], less.Origin().Signature().Recv().Name())
}

// itemType returns the type of the items of a slice or an iter.Seq.
func itemType(list types.Type) types.Type {
	for _, shape := range shapes(list) {
		switch shape := shape.(type) {
		case *types.Slice:
			return shape.Elem()
		case *types.Signature:
			return shape.Params().At(0).Type().Underlying().(*types.Signature).Params().At(0).Type()
		}
	}
	return types.Typ[types.Invalid]
}

// covers reports whether two values at a path are equal if all the compared paths are.
func covers(compared []string, path string, t types.Type) bool {
	if slices.Contains(compared, path) {
		return true
	}
	if !slices.ContainsFunc(compared, func(other string) bool { return strings.HasPrefix(other, path+".") }) {
		return false
	}
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	fields, ok := t.Underlying().(*types.Struct)
	return ok && all(slices.Collect(fields.Fields()), func(f *types.Var) bool { return covers(compared, path+"."+f.Name(), f.Type()) })
}

// comparedPaths returns the paths that a comparison orders its items by, or nil if it is no lexicographic
// order. isStrict says that neither of two items that are equal in all of them comes first.
//
// It runs the comparison on the ways in which each pair of parts can relate. The first part that it asks
// about must decide alone if the items differ there, and the same goes for the next part if they do not.
func (p *program) comparedPaths(compare func(*comparison) term) (paths []string, isStrict bool) {
	tied := map[string]int{}
	for {
		c := &comparison{program: p, signs: tied}
		result := compare(c)
		if c.failed || !result.isNumber {
			return nil, false
		}
		if c.asked == "" {
			return paths, result.number == 0
		}
		above, ok1 := p.fixedResult(compare, tied, c.asked, 1)
		below, ok2 := p.fixedResult(compare, tied, c.asked, -1)
		areOpposite := above*below < 0
		if result.isBoolean {
			areOpposite = above != below
		}
		if !ok1 || !ok2 || !areOpposite {
			return nil, false
		}
		paths = append(paths, c.asked)
		tied[c.asked] = 0
	}
}

// fixedResult adds one sign to those that are known, and returns the sign of the result if no other part can change it.
func (p *program) fixedResult(compare func(*comparison) term, signs map[string]int, path string, sign int) (result int, ok bool) {
	const partsMax = 10 // the runs could triple with each
	signs[path] = sign
	defer delete(signs, path)
	c := &comparison{program: p, signs: signs}
	value := compare(c)
	if c.failed || !value.isNumber || len(signs) > partsMax {
		return 0, false
	}
	result = max(-1, min(1, value.number))
	if c.asked == "" {
		return result, true
	}
	return result, all([]int{-1, 0, 1}, func(sign int) bool {
		other, ok := p.fixedResult(compare, signs, c.asked, sign)
		return ok && other == result
	})
}
