//go:build wide

package golden

// These tests also compile in released trees, so they cannot ask internal/long.
const wide = true
