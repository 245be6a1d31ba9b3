package long

import (
	"flag"
	"os"
	"runtime/debug"
)

// CollectLess lets the heap grow further between garbage collections, which makes simulations
// faster. Call it in TestMain. It does nothing for benchmarks, under -long, or if GOGC is set.
func CollectLess() {
	if !flag.Parsed() {
		flag.Parse()
	}
	if !On() && os.Getenv("GOGC") == "" && flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
}
