package kvledger

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
	"github.com/synodkit/synod/node/testnet/spec"
)

// AnswerBytesMax bounds the answer of a [View], both as CBOR and as JSON.
const AnswerBytesMax = 1 << 20

const viewErrorBytesMax = 1 << 10

// viewCall is a parsed query of a view.
type viewCall struct {
	view
	encoded bool // the arguments and the answer are CBOR in hexadecimal
	values  any  // points to the arguments
}

// answerView runs a view. A failure that a repetition would meet again wraps spec.ErrQuery, because
// clients retry all others.
func (q queries) answerView(c *Context, query string) (answer string, _ error) {
	number, _ := c.Version()
	budget := int64(budgetDefault) // parsing reads no table
	version := q.rules.of(number)
	if version != nil {
		budget = version.budget
	}
	var own error // kept apart from the failures of the disk and of a proof
	err := c.call(budget, func(c *Context) error {
		answer, own = q.runView(c, version, query)
		return nil
	})
	if f, ok := errors.AsType[*failure](err); ok {
		own = f
	} else if err != nil {
		return "", err
	}
	if own == nil {
		return answer, nil
	}
	if text := fmt.Sprint(own); len(text) > viewErrorBytesMax {
		own = errors.New(text[:viewErrorBytesMax] + "...")
	}
	return "", fmt.Errorf("%w: view %.80q: %w", spec.ErrQuery, viewName(query), own)
}

// runView runs within Context.call, since the application's decoders and encoders may panic too.
func (q queries) runView(c *Context, version *rules, query string) (string, error) {
	call, err := q.parseView(query)
	if err != nil {
		return "", err
	}
	number, _ := c.Version()
	handler, handled := call.byVersion[number]
	if !handled {
		return "", fmt.Errorf("%w: the state has version %d, and this program has the view only for %v", ErrVersion, number, call.versions())
	}
	c.draft.heartbeat = version.heartbeat
	c.draft.lacksTable = func(s schema) bool { return q.rules.versionLacks(c, version, s) }
	result, err := handler.read(c, call.values)
	if err != nil {
		return "", err
	}
	return call.encode(result)
}

// viewName returns the name in a query that begins with "@".
func viewName(query string) string {
	name := query[1:]
	return name[:strings.IndexAny(name+"/", "@/")]
}

// parseView reads "@NAME", "@NAME/JSON" or "@NAME@hex@/CBOR".
func (q queries) parseView(query string) (call viewCall, _ error) {
	v, known := q.views[viewName(query)]
	if !known {
		return call, fmt.Errorf("this program has no such view, only %q", slices.Sorted(maps.Keys(q.views)))
	}
	args := reflect.New(v.args)
	options, text, given := strings.Cut(query[len("@"+v.name):], "/")
	call = viewCall{view: v, encoded: options != "", values: args.Interface()}
	var err error
	switch {
	case options == "@hex@":
		err = parseEncodedArgs(text, call.values)
	case options != "":
		return call, fmt.Errorf(`the option is %.80q, want none or "@hex@"`, options)
	case given:
		err = parseArgs(text, args.Elem())
	case v.args.NumField() > 0:
		err = fmt.Errorf("they are missing, want @%s/ and a JSON object", v.name)
	}
	if err != nil {
		return call, fmt.Errorf("its arguments: %w", err)
	}
	return call, nil
}

func parseEncodedArgs(text string, args any) error {
	raw, err := hex.DecodeString(text)
	if err != nil {
		return fmt.Errorf("%.80q: want pairs of hexadecimal digits", text)
	}
	return valuecodec.Unmarshal(raw, args)
}

// parseArgs lets a missing field be zero, as on a first page. It refuses a missing address, since the
// answer would be about an account that nobody has meant.
func parseArgs(text string, args reflect.Value) error {
	if err := parseInput(text, args, forReading); err != nil {
		return err
	}
	for _, f := range fieldsIn([]byte(text), args.Type()) {
		if f.typ == reflect.TypeFor[sign.PublicKey]() && !f.given() {
			return fmt.Errorf("the address %s is missing", f.name)
		}
	}
	return nil
}

// encode returns the JSON that answers the call. The codec goes first in both forms, because it refuses
// a cyclic value and whatever else a typed client could not read back.
func (call viewCall) encode(result any) (string, error) {
	raw, err := valuecodec.Marshal(result)
	if err != nil {
		return "", fmt.Errorf("its answer cannot be encoded: %w", err)
	}
	if len(raw) > AnswerBytesMax {
		return "", overLimit("the answer", len(raw), AnswerBytesMax)
	}
	if call.encoded {
		return fmt.Sprintf(`"%x"`, raw), nil
	}
	text := render(raw, call.answer)
	if len(text) > AnswerBytesMax {
		return "", overLimit("the answer", len(text), AnswerBytesMax)
	}
	return string(text), nil
}
