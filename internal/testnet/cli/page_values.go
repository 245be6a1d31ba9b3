package cli

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	// A value is shortened to so many columns in a field of a transaction, and in a cell of a table.
	fieldMax = 1000
	cellMax  = 200

	// detailTimeout bounds a request that only adds detail to a page.
	detailTimeout = 3 * time.Second
)

// valueFormat writes a ledger's values for people. It goes by their types, so that text which only
// looks like an address or a number stays as it is.
type valueFormat struct {
	app    *app.App
	names  map[string]string // of local keys, by address
	schema spec.Schema       // zero if the ledger or the node has none
}

// newValueFormat names the keys in dir, or in the default directory if that is empty.
func newValueFormat(ctx context.Context, a *app.App, n *api.Client, dir string) valueFormat {
	f := valueFormat{app: a, names: folder.OpenWallet(a, cmp.Or(dir, a.Network())).Names()}
	if !a.KVLedger {
		return f
	}
	if l := detail[app.Ledger](ctx, n, "/ledger"); l.Schema != nil {
		f.schema = *l.Schema
	}
	return f
}

// detail returns the body of a route, or else the zero value: public ports lack some routes.
func detail[T any](ctx context.Context, n *api.Client, path string) (none T) {
	ctx, cancel := withTimeout(ctx, detailTimeout, context.DeadlineExceeded)
	defer cancel()
	body, err := api.Get[T](ctx, n, path)
	if err != nil {
		return none
	}
	return body
}

// address returns the name of a local key, and any other address with its checksum if it can have one.
func (f valueFormat) address(address string) string { return f.addressOr(address, visible) }

// addressOr is address with another form for text that is no address.
func (f valueFormat) addressOr(address string, quote quoting) string {
	return cmp.Or(f.names[address], f.app.ChecksumAddress(address), quote(address))
}

// quoting returns a user's text in the form that its place needs: visible, delimited or ordered.
type quoting func(text string) string

// visible quotes text whose beginning or end could not be seen.
func visible(text string) string {
	if text == "" || strings.TrimSpace(text) != text {
		return strconv.Quote(text)
	}
	return text
}

// delimited is visible for text that shares its line with other values. It also quotes text that could
// pass for several of them, such as "thanks, amount 900".
func delimited(text string) string {
	separates := func(r rune) bool {
		resembles := r > unicode.MaxASCII && unicode.IsPunct(r) // such as a full-width comma
		return resembles || strings.ContainsRune(` ,"{}[]`, r)
	}
	if strings.ContainsFunc(text, separates) {
		return strconv.Quote(text)
	}
	return visible(text)
}

// ordered is delimited for text among values without labels. It escapes right-to-left text, since a
// terminal would show the numbers after it in the opposite order. Unicode's isolates would keep it
// readable, but not every terminal obeys them.
func ordered(text string) string {
	if display.HasRightToLeft(text) {
		return strconv.QuoteToASCII(text)
	}
	return delimited(text)
}

// labelOf returns the label of a field or a flag.
func labelOf(name string) string {
	name = visible(strings.NewReplacer("_", " ", "-", " ").Replace(name))
	first, size := utf8.DecodeRuneInString(name)
	return string(unicode.ToUpper(first)) + name[size:]
}

// jsonValue is JSON that keeps the order of an object's members, and all digits of a number.
type jsonValue struct {
	opener  json.Delim // 0 for a scalar
	text    string     // of a scalar
	null    bool
	name    string // as a member of an object
	members []jsonValue
}

// parseJSON returns a text that is no JSON as a scalar.
func parseJSON(text string) jsonValue {
	if !json.Valid([]byte(text)) { // which also bounds the depth
		return jsonValue{text: text}
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	return readJSON(decoder)
}

// readJSON reads valid JSON, so no token fails.
func readJSON(decoder *json.Decoder) (v jsonValue) {
	token, _ := decoder.Token()
	switch token := token.(type) {
	case string:
		return jsonValue{text: token}
	case json.Number:
		return jsonValue{text: token.String()}
	case bool:
		return jsonValue{text: strconv.FormatBool(token)}
	case json.Delim:
		v.opener = token
	default:
		return jsonValue{null: true}
	}
	for decoder.More() {
		var name string
		if v.opener == '{' {
			name = readJSON(decoder).text
		}
		member := readJSON(decoder)
		member.name = name
		v.members = append(v.members, member)
	}
	_, _ = decoder.Token()
	return v
}

// member returns the member of an object with a name, or the zero value.
func (v jsonValue) member(name string) jsonValue {
	for _, m := range v.members {
		if m.name == name {
			return m
		}
	}
	return jsonValue{}
}

// parseText reads a flag or a table's key, which is JSON only if its type has parts.
func (f valueFormat) parseText(text, typeName string) jsonValue {
	switch f.schema.Types[typeName].Kind {
	case "list", "map", "optional", "struct", "tuple":
		return parseJSON(text)
	}
	return jsonValue{text: text}
}

// present returns the type that an optional one holds, and any other type itself.
func (f valueFormat) present(typeName string) string {
	if t := f.schema.Types[typeName]; t.Kind == "optional" {
		return t.Elem
	}
	return typeName
}

// memberType returns the type of a member of a struct, a list or a map, or "" if it is unknown.
func (f valueFormat) memberType(typeName, member string) string {
	t := f.schema.Types[f.present(typeName)]
	for _, field := range t.Fields {
		if strings.EqualFold(field.Name, member) {
			return field.Type
		}
	}
	return t.Elem
}

// isRecord reports whether a value has fields that deserve a label each.
func (f valueFormat) isRecord(v jsonValue, typeName string) bool {
	return v.opener == '{' && len(v.members) > 0 && f.schema.Types[f.present(typeName)].Kind != "map"
}

// inline returns a value as one line. Bytes are hexadecimal, as a flag takes them. Those within a list
// or a struct stay as they are, since their flag takes JSON.
func (f valueFormat) inline(v jsonValue, typeName string) string {
	if raw, ok := storedBytes(f.schema, v, f.present(typeName)); ok {
		return visible(hex.EncodeToString(raw))
	}
	var out strings.Builder
	f.writeInline(&out, v, typeName, visible)
	return out.String()
}

func (f valueFormat) writeInline(out *strings.Builder, v jsonValue, typeName string, quote quoting) {
	if v.opener == 0 {
		out.WriteString(f.scalar(v, f.present(typeName), quote))
		return
	}
	isStruct := v.opener == '{' && f.schema.Types[f.present(typeName)].Kind == "struct"
	out.WriteRune(rune(v.opener))
	for i, m := range v.members {
		if i > 0 {
			out.WriteString(", ")
		}
		if v.opener == '{' {
			out.WriteString(f.scalar(jsonValue{text: m.name}, f.schema.Types[f.present(typeName)].Key, ordered) + ": ")
		}
		quote = ordered
		if isStruct && i+1 < len(v.members) { // the next field's name ends right-to-left text
			quote = delimited
		}
		f.writeInline(out, m, f.memberType(typeName, m.name), quote)
	}
	if v.opener == '{' {
		out.WriteByte('}')
	} else {
		out.WriteByte(']')
	}
}

func (f valueFormat) scalar(v jsonValue, typeName string, quote quoting) string {
	if v.null {
		return "none"
	}
	if strings.HasPrefix(typeName, "key ") && f.schema.Types[typeName].Kind != "address" { // a query needs it as it is
		return quote(v.text)
	}
	switch f.schema.Types[typeName].Kind {
	case "address":
		return f.addressOr(v.text, quote)
	case "time":
		if t, err := time.Parse(time.RFC3339, v.text); err == nil {
			return cmp.Or(display.Time(t), "none")
		}
	case "uint", "int", "bigint":
		if n, err := strconv.ParseInt(v.text, 10, 64); err == nil && typeName == "time.Duration" {
			return time.Duration(n).String()
		}
		return display.Group(quote(v.text))
	case "": // a local key's address is no accident
		return cmp.Or(f.names[v.text], quote(v.text))
	}
	return quote(v.text)
}
