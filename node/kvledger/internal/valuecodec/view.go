package valuecodec

import (
	"encoding/hex"
	"fmt"
	"strings"
)

// ViewQuery returns the query that calls a view with the arguments that args points to.
func ViewQuery(view string, args any) (string, error) {
	raw, err := Marshal(args)
	if err != nil {
		return "", fmt.Errorf("the arguments of view %s: %w", view, err)
	}
	return fmt.Sprintf("@%s@hex@/%x", view, raw), nil
}

// UnmarshalHex decodes the answer of a query with the option hex, with or without its quotes.
func UnmarshalHex(answer string, v any) error {
	raw, err := hex.DecodeString(strings.Trim(answer, `"`))
	if err != nil {
		return err
	}
	return Unmarshal(raw, v)
}
