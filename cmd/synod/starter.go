package main

import (
	"embed"
	"io/fs"
)

//go:embed starter/*.go starter/README.md starter/.gitignore
var starterFiles embed.FS

// starter returns the files that the command new copies.
func starter() fs.FS {
	files, _ := fs.Sub(starterFiles, "starter") // cannot fail: the path is valid
	return files
}
