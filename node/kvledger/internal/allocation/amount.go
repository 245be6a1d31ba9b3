package allocation

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	decimalMarks = ".,"
	groupMarks   = decimalMarks + "_' \u2019\u00a0\u2009\u202f"
)

// These errors continue a sentence that begins with the amount.
var (
	errMissing   = errors.New("is missing: write 0 for no tokens")
	errAmbiguous = errors.New("is ambiguous, since its separator may mark thousands or decimals: write digits only")
	errExponent  = errors.New("has an exponent, so it may have been rounded: format the column as text, and enter all digits")
	errNotWhole  = errors.New("is not a whole number of 0 or more: write digits only, in the token's smallest unit")
)

// parseAmount reads a whole number that means the same in every locale.
func parseAmount(text string) (uint64, error) {
	text = strings.TrimPrefix(strings.TrimSpace(text), "+")
	if !isDigits(text) {
		var err error
		if text, err = withoutSeparators(text); err != nil {
			return 0, err
		}
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("exceeds the limit of %d", uint64(math.MaxUint64))
	}
	return n, nil
}

// withoutSeparators returns the digits of a number that has groups of thousands, or decimals that are 0.
func withoutSeparators(text string) (string, error) {
	if text == "" {
		return "", errMissing
	}
	if mantissa, exponent, _ := strings.Cut(strings.ToLower(text), "e"); mantissa != "" && isDigits(strings.TrimLeft(exponent, "+-")) {
		return "", errExponent
	}
	if i := strings.LastIndexAny(text, decimalMarks); i >= 0 && strings.IndexByte(text, text[i]) == i {
		decimals := text[i+1:]
		switch {
		case len(decimals) >= 3 && isDigits(decimals):
			return "", errAmbiguous
		case decimals == "" || strings.Trim(decimals, "0") != "":
			return "", errNotWhole
		}
		text = text[:i]
	}
	groups := []string{text}
	if i := strings.IndexAny(text, groupMarks); i >= 1 && i <= 3 && text[0] != '0' {
		mark, _ := utf8.DecodeRuneInString(text[i:])
		groups = strings.Split(text, string(mark))
	}
	for i, group := range groups {
		if !isDigits(group) || i > 0 && len(group) != 3 {
			return "", errNotWhole
		}
	}
	return strings.Join(groups, ""), nil
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
