package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// DefaultSubscribers is the default of Extra.Subscribers.
const DefaultSubscribers = subscribersMax

// Settings is the body of /settings. The keys are those of config.json, or flags with underscores.
type Settings map[string]string

// String returns one line for each setting, in the order of the keys.
func (s Settings) String() string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		lines = append(lines, fmt.Sprintf("%-18s %s", Printable(key), Printable(s[key])))
	}
	return strings.Join(lines, "\n")
}
