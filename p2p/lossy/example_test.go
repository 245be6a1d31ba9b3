package lossy_test

import (
	"fmt"

	"github.com/synodkit/synod/p2p/lossy"
)

// A network must accept this identifier for the streams of Serve and Receive.
func ExampleProtocol() {
	fmt.Println(lossy.Protocol().ID())
	// Output: /synod/lossy/1
}
