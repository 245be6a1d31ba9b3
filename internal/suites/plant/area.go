package main

import (
	"fmt"
	"regexp"
)

// area is a part of the code that a survey covers.
type area struct {
	files  *regexp.Regexp // are mutated
	tested *regexp.Regexp // the directories whose tests run by default
}

// Patterns of directories, without anchors.
const (
	nodeDirectories    = `(state|store|mempool|chainsel|consensus/(bftchain|host|internal/transport)|internal/(blockapp|blockrun)|node/(internal|hosted|light|kvledger)|service|interop/abci/internal)(/.+)?|node|interop/abci`
	toolkitDirectories = `stm(/(persist|tally|tmap|compat|anacrolix))?|(sync|registry)(/.+)?`
	nodeTestsNearby    = `node/(recovery|health)|internal/suites/healing`
)

// areaOf returns the area of a name.
func areaOf(name string) (area, error) {
	const (
		anyFile    = `/[^/]+$`
		nodeTests  = nodeDirectories + `|` + nodeTestsNearby + `|internal/suites/nodes|consensus/(raft|tendermint)`
		core       = `node/kvledger(/(bank|staking|internal/.+))?|(node/light|chainsel|mempool|state|store/pebble)(/.+)?|node/internal/(bootstrap|gap|staging)|` + toolkitDirectories
		coreInNode = `^node/(pin|catchup|sync|join)[^/]*$`
		coreTests  = core + `|node|node/kvledger/.+|` + nodeTestsNearby
	)
	var files, tested string
	switch name {
	case "node":
		files = `^(` + nodeDirectories + `)` + anyFile
		tested = nodeTests
	case "core":
		files = `^(` + core + `)` + anyFile + `|` + coreInNode
		tested = coreTests
	case "all":
		files = `^(` + nodeDirectories + `|` + toolkitDirectories + `)` + anyFile
		tested = nodeTests + `|` + toolkitDirectories
	default:
		return area{}, fmt.Errorf("unknown area %q; use all, core or node", name)
	}
	return area{regexp.MustCompile(files), regexp.MustCompile(`^(` + tested + `)$`)}, nil
}
