package js

import (
	"embed"
	"io/fs"
)

//go:embed synod.js synod
var source embed.FS

// Files returns the ES module synod.js and the directory synod, from which it imports. Serve them side by side.
func Files() fs.FS { return source }
