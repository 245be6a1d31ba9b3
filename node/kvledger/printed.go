package kvledger

import (
	"encoding/hex"
	"encoding/json"
	"math/big"
	"reflect"
	"strings"
	"time"

	"github.com/synodkit/synod/internal/grouping"
)

// printedTime is the layout of a time on a terminal.
const printedTime = time.DateTime + " UTC"

// parseInput is parseText for what a person has typed, or copied from a terminal. The terminal's form
// comes second, so that it cannot change the meaning of a type's own text.
func parseInput(text string, v reflect.Value, p purpose) error {
	refusal := parseText(text, v, p)
	if refusal == nil {
		return nil
	}
	plain, err := fromPrinted(text, v.Type())
	if err != nil {
		return err
	}
	if plain == text {
		return refusal
	}
	return parseText(plain, v, p)
}

// fromPrinted turns what a terminal shows for a value of a type into the text that parseText reads. It
// returns any other text as it is. That includes the values within JSON, where [1,234,567] is a list of
// three numbers.
func fromPrinted(text string, t reflect.Type) (string, error) {
	switch {
	case isWholeNumber(t):
		return grouping.Remove(text)
	case t == reflect.TypeFor[time.Time]():
		if at, err := time.Parse(printedTime, text); err == nil {
			return at.Format(time.RFC3339Nano), nil
		}
	case isBytes(t) && !hasOwnText(t): // an array within a table's key is shown as a list of numbers
		var raw []byte
		if strings.HasPrefix(text, "[") && json.Unmarshal([]byte(text), &raw) == nil {
			return hex.EncodeToString(raw), nil
		}
	}
	return text, nil
}

func isWholeNumber(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return zero.CanInt() || zero.CanUint() || t == reflect.TypeFor[big.Int]() || t == reflect.TypeFor[*big.Int]()
}
