//go:build !unix

package cli

import (
	"errors"
	"io"

	"github.com/synodkit/synod/registry"
)

func readStdin(*registry.Scope, func(io.Reader)) error {
	return errors.New("--until-stdin-closes: not on this system")
}
