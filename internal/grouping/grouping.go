package grouping

import (
	"fmt"
	"regexp"
	"strings"
)

// Remove returns a whole number without the commas between its groups of three digits. It returns any
// other text as it is, for the caller's parser to judge.
//
// A number with a single comma is an error. Many countries read that as a decimal mark, and a wrong
// guess would pay a thousand times too much.
func Remove(text string) (string, error) {
	if !strings.Contains(text, ",") || !regexp.MustCompile(`^[+-]?[1-9]\d{0,2}(,\d{3})+$`).MatchString(text) {
		return text, nil
	}
	digits := strings.ReplaceAll(text, ",", "")
	if strings.Count(text, ",") > 1 {
		return digits, nil
	}
	whole, decimals, _ := strings.Cut(text, ",")
	if decimals = strings.TrimRight(decimals, "0"); decimals != "" {
		whole += "." + decimals
	}
	return "", fmt.Errorf("%s is ambiguous: it is %s if the comma separates thousands, and %s if it marks decimals; write digits only",
		text, digits, whole)
}
