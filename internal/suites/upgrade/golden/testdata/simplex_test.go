package golden

import (
	"example.com/simplex"

	"github.com/synodkit/synod/consensus/host"
)

// This file replaces protocols_test.go when .ci/compat runs these tests from the module of Simplex.
func protocols() map[string]host.Protocol {
	return map[string]host.Protocol{"simplex": simplex.Protocol()}
}
