//go:build wide

package golden

const wide = true
