package js

import _ "embed"

//go:embed synod.js
var source string

// Source returns the text of the ES module synod.js. Serve it as text/javascript.
func Source() string { return source }
