//go:build !wide

package golden

const wide = false
