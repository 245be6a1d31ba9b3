package tidy

import "strings"

// Rules are all the rules of the house, cheapest to explain first.
func Rules() []Rule {
	return []Rule{
		floorRule(), denyRule(), thirdPartyRule(), logicRule(), simRule(), helperRule(), gomodRule(),
		goRule(), worldRule(), sleepRule(), contextRule(), protocolRule(), processRule(), globalRule(),
		fileRule(), functionRule(), methodsRule(), ifRule(), formatRule(),
		docRule(), sectionRule(), commentRule(), readmeRule(), evidenceRule(), leaksRule(),
		linkRule(), runbookRule(), packagesRule(), indexRule(), readmeLengthRule(),
	}
}

// belowExamples reports whether the file is library code, which is everything outside
// examples/. The rules on time, randomness, exit and globals apply to it in every layer.
func (p *Pass) belowExamples(f *File) bool {
	return !strings.HasPrefix(f.Path, "examples/")
}
