package rule

import "github.com/synodkit/synod/internal/ruletap"

// WaitsAtRest describes a module that is not running.
func WaitsAtRest[S any](m *Module[S]) []ruletap.Wait { return m.untyped.waits() }
