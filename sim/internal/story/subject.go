package story

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const (
	subjectsMax = 3
	fewMentions = 8 // are rare even in a short run
)

// subjects returns the numbers and quoted words of text that few events mention, the rarest first.
// A single digit is often a count or an enumeration, so it serves only if nothing else does.
func subjects(text string, all []event) []string {
	mentions := map[string]int{}
	for _, e := range all {
		for _, w := range words(e.text) {
			mentions[w]++
		}
	}
	rareMax := max(fewMentions, len(all)/4)
	found := slices.DeleteFunc(candidates(text), func(w string) bool { return mentions[w] == 0 || mentions[w] > rareMax })
	if slices.ContainsFunc(found, func(w string) bool { return len(w) > 1 }) {
		found = slices.DeleteFunc(found, func(w string) bool { return len(w) == 1 })
	}
	slices.SortFunc(found, func(a, b string) int { return cmp.Or(cmp.Compare(mentions[a], mentions[b]), cmp.Compare(a, b)) })
	found = slices.Compact(found)
	return found[:min(len(found), subjectsMax)]
}

// candidates leaves out the numbers of nodes, which would match any count.
func candidates(text string) []string {
	nodes := regexp.MustCompile(`\b(node|replica|member|server|participant)s? (\[[\d ]*\]|\d+((, | and )\d+)*)|\bn\d+\b|\[[\d ]*\] healthy`)
	text = nodes.ReplaceAllString(text, "")
	found := slices.DeleteFunc(words(text), func(w string) bool { return !strings.ContainsFunc(w, unicode.IsDigit) })
	for _, quoted := range regexp.MustCompile(`"[^"]*"`).FindAllString(text, -1) {
		found = append(found, words(quoted)...)
	}
	return found
}

// words splits text at all but letters and digits. A decimal fraction stays one word.
func words(text string) (all []string) {
	separates := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '.' }
	for w := range strings.FieldsFuncSeq(text, separates) {
		w = strings.Trim(w, ".")
		if w != "" {
			all = append(all, w)
		}
	}
	return all
}

func (e event) mentions(subjects []string) bool {
	return len(subjects) > 0 && slices.ContainsFunc(words(e.text), func(w string) bool { return slices.Contains(subjects, w) })
}
