package damage

import (
	"errors"
	"fmt"
)

// ErrCorrupt is the error that package store/pebble exports under the same name.
var ErrCorrupt = errors.New("pebble: corrupt")

// WithRemedy adds remedy to an error that matches ErrCorrupt, and returns any other as it is.
func WithRemedy(err error, remedy string) error {
	if !errors.Is(err, ErrCorrupt) {
		return err
	}
	return fmt.Errorf("%w; %s", err, remedy)
}
