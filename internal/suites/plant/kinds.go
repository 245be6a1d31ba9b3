package main

import (
	"fmt"
	"slices"
	"strings"
)

// kindGroups returns the kinds of mutant, by the name that selects several of them at once.
func kindGroups() map[string][]string {
	off := []string{"refusal", "verification", "bound", "sync", "release"}
	indirect := []string{"else", "case", "drop"}
	wrong := []string{"comparison", "clamp", "inversion"}
	return map[string][]string{"off": off, "indirect": indirect, "wrong": wrong, "all": slices.Concat(off, indirect, wrong)}
}

// parseKinds returns the kinds in a list of kinds and groups that is separated by commas.
func parseKinds(list string) (kinds []string, _ error) {
	groups := kindGroups()
	for name := range strings.SplitSeq(list, ",") {
		switch {
		case groups[name] != nil:
			kinds = append(kinds, groups[name]...)
		case slices.Contains(groups["all"], name):
			kinds = append(kinds, name)
		default:
			return nil, fmt.Errorf("unknown kind %q; use all, off, indirect, wrong or one of %s", name, strings.Join(groups["all"], ", "))
		}
	}
	return kinds, nil
}
