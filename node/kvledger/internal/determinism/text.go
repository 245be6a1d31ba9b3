package determinism

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	errorText     = "may change with the release of Go or of a library: write a text of your own"
	libraryText   = "may print differently in another release of Go: convert it, as in []byte(raw), or print its parts"
	address       = "prints an address in memory: print the value or its fields"
	chosenFormat  = "may hold the verb %q, which depends on the release of Go: use a constant"
	chosenPattern = "may mean something else in another release of Go: use a constant"

	// errorMakers return a text that counts only once another call takes it out of the error.
	errorMakers = "errors.New errors.Join fmt.Errorf"
)

// checkText looks at a call that makes a text, which a refusal, an event or the state may record.
func (c *checker) checkText(call *ast.CallExpr) {
	if isAnyOf(c.name(call.Fun), "regexp", "Compile* MustCompile* Match MatchString MatchReader") {
		c.checkPattern(call.Args[0])
	}
	if !c.isUnrecorded(call) {
		t := textSearch{c.program, c.makers}
		c.findings = append(c.findings, t.faults(call)...)
	}
}

func (c *checker) checkPattern(e ast.Expr) {
	patterns, complete := c.texts(e)
	if !complete {
		c.report(e, "a computed pattern", chosenPattern)
	}
	for _, pattern := range patterns {
		pattern = strings.ReplaceAll(pattern, `\\`, "")
		if class := regexp.MustCompile(`\\[pP]|\(\?[msU]*i`).FindString(pattern); class != "" {
			c.report(e, class+" in a pattern", tables)
		}
	}
}

// isUnrecorded reports whether a text only goes into a log, a panic or a plain error, none of which a receipt shows.
func (p *program) isUnrecorded(n ast.Node) bool {
	call, name := p.called(n)
	switch {
	case isAny(name, errorMakers+" panic log.* log/slog.* fmt.Print*"):
		return true
	case isAny(name, "fmt.Fprint*"):
		return isAny(p.name(call.Args[0]), "os.Stdout os.Stderr")
	}
	switch user := p.parents[n].(type) {
	case *ast.BinaryExpr:
		return mayBe(p.typeOf(user), types.IsString) && p.isUnrecorded(user)
	case *ast.CallExpr:
		return isAny(p.name(user.Fun), errorMakers+" panic log.* log/slog.* fmt.*") && p.isUnrecorded(user)
	}
	return false
}

// textSearch finds the parts of a text that may differ between nodes.
type textSearch struct {
	*program
	seen map[*ast.CallExpr]bool // an error may wrap its own earlier value
}

func (t textSearch) faults(call *ast.CallExpr) []finding {
	var failure ast.Expr
	switch name := t.name(call.Fun); {
	case strings.HasSuffix(name, ".Error") && len(call.Args) == 0:
		failure = t.receiver(call.Fun)
	case name == "fmt.Stringer.String" && len(call.Args) == 0: // checkName sees only the interface
		return t.verbFaults(call, "%s", t.receiver(call.Fun))
	case name == synod+"/service.Reject":
		failure = call.Args[0]
	case !isAny(name, "append fmt.Sscan* fmt.Fscan* fmt.Scan*"):
		return t.printFaults(call, name)
	}
	if failure != nil && !t.hasSteadyText(failure) {
		return []finding{{failure, "the text of an error", errorText}}
	}
	return nil
}

// hasSteadyText reports whether all errors that may reach an expression have texts that their authors keep.
func (t textSearch) hasSteadyText(failure ast.Expr) bool {
	return all(t.sources(failure), func(source ast.Expr) bool {
		if source == nil {
			return false
		}
		if v := t.variable(source); t.info.Types[source].IsNil() || v != nil && isGlobal(v) {
			return true
		}
		if t.isSteadyType(t.typeOf(source)) {
			return true
		}
		call, name := t.called(source)
		if isAny(name, errorMakers) {
			return t.makesSteadyText(call, name)
		}
		// The refusals of these are part of blocks already.
		return isAny(name, bank+".* "+kvledger+"/staking.* "+kvledger+".Context.SetWeight "+kvledger+".Context.Upgrade")
	})
}

// isSteadyType reports whether a type's method Error is under check, or is that of a Refusal.
func (t textSearch) isSteadyType(failure types.Type) bool {
	method, _, _ := types.LookupFieldOrMethod(failure, true, nil, "Error")
	f, ok := method.(*types.Func)
	return ok && t.functions[f.Origin()] != nil || typeName(failure) == kvledger+".Refusal"
}

// makesSteadyText applies the rules that isUnrecorded has put off.
func (t textSearch) makesSteadyText(maker *ast.CallExpr, name string) bool {
	if t.seen[maker] {
		return true
	}
	t.seen[maker] = true
	if name == "errors.Join" {
		return all(maker.Args, t.hasSteadyText)
	}
	for n := range ast.Preorder(maker) {
		if call, ok := n.(*ast.CallExpr); ok && len(t.faults(call)) > 0 {
			return false
		}
	}
	return true
}

// printFaults looks at a call of fmt.Sprint or of any other function whose last parameter is ...any.
func (t textSearch) printFaults(call *ast.CallExpr, name string) (faults []finding) {
	f, ok := t.typeOf(call.Fun).Underlying().(*types.Signature)
	if !ok || !f.Variadic() || len(call.Args) < f.Params().Len() {
		return nil
	}
	first := f.Params().Len() - 1
	rest, ok := f.Params().At(first).Type().(*types.Slice)
	if !ok {
		return nil
	}
	if element, ok := rest.Elem().Underlying().(*types.Interface); !ok || !element.Empty() {
		return nil
	}
	values := call.Args[first:]
	if call.Ellipsis.IsValid() {
		// A helper that passes its format on is checked where it is called. Otherwise the slice stands for each value.
		format, _ := t.constantText(call.Args[max(first-1, 0)])
		if format == "" {
			return nil
		}
		values = slices.Repeat(values, strings.Count(format, "%"))
	}
	var formats []string
	isFmt := strings.HasPrefix(name, "fmt.")
	if first > 0 && mayBe(f.Params().At(first-1).Type(), types.IsString) {
		var complete bool
		formats, complete = t.texts(call.Args[first-1])
		if !complete && (isFmt || f.Params().At(first-1).Name() == "format") {
			faults = append(faults, finding{call.Args[first-1], "a computed format", chosenFormat})
		}
	}
	if len(formats) == 0 {
		formats = []string{""}
	}
	for _, format := range formats {
		for i, verbs := range verbsByValue(format, len(values)) {
			for _, verb := range verbs {
				faults = append(faults, t.verbFaults(call, verb, values[i])...)
			}
		}
	}
	return faults
}

// verbsByValue returns the verbs that may print each value. If the format has indexes or stars, that is all of them.
func verbsByValue(format string, values int) [][]string {
	verbs := regexp.MustCompile(`(?s)%[-+# 0-9.*\[\]]*.`).FindAllString(format, -1)
	verbs = slices.DeleteFunc(verbs, func(verb string) bool { return strings.HasSuffix(verb, "%") })
	reordered := strings.ContainsAny(strings.Join(verbs, ""), "[*")
	byValue := make([][]string, values)
	for i := range byValue {
		switch {
		case reordered:
			byValue[i] = verbs
		case i < len(verbs):
			byValue[i] = verbs[i : i+1]
		default:
			byValue[i] = []string{"%v"}
		}
	}
	return byValue
}

func (t textSearch) verbFaults(call *ast.CallExpr, verb string, value ast.Expr) []finding {
	kind := verb[len(verb)-1]
	quotes := kind == 'q' && !strings.Contains(verb, "+") || (kind == 'v' || kind == 'U') && strings.Contains(verb, "#")
	p := printer{program: t.program, callsMethods: strings.IndexByte("vsqxXw", kind) >= 0, seen: map[printed]bool{}}
	switch {
	case kind == 'T' && p.hasUnsteadyName(t.typeOf(value)):
		return []finding{{call, verb, libraryText}}
	case kind == 'T':
		return nil
	case quotes && !t.isASCII(value):
		return []finding{{call, verb, quoting}}
	case kind == 'p':
		return []finding{{call, verb, address}}
	}
	contents := []ast.Expr{value}
	if types.IsInterface(t.typeOf(value)) && !isError(t.typeOf(value)) {
		contents = t.sources(value)
		for _, o := range t.origins[t.variable(value)] { // a source with several results does not show this one's type
			contents = append(contents, o.expr)
		}
	}
	for _, content := range contents {
		if _, name := t.called(content); name == "recover" {
			return []finding{{value, "the text of a panic", errorText}}
		}
		if isError(t.typeOf(content)) && !t.hasSteadyText(content) {
			return []finding{{value, "the text of an error", errorText}}
		}
		if why := p.fault(printed{t.typeOf(content), true, true}); why != "" {
			return []finding{{value, types.ExprString(value), why}}
		}
	}
	return nil
}

// isASCII reports whether a text cannot have a character that some release of Go lacks.
func (p *program) isASCII(e ast.Expr) bool {
	return typeName(p.typeOf(e)) == publicKey || all(p.sources(e), func(source ast.Expr) bool {
		if text, ok := p.constantText(source); ok {
			return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
		}
		_, name := p.called(source)
		return isAny(name, publicKey+".String encoding/hex.EncodeToString strconv.Itoa strconv.FormatInt strconv.FormatUint")
	})
}
