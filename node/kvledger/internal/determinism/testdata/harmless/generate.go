//go:build ignore

package harmless
