// Package netns runs a test in a network namespace of its own, so that its multicast packets,
// wildcard listeners and name look-ups never reach the machine's network.
//
//	func TestDiscovery(t *testing.T) {
//		if !netns.Enter(t) {
//			return
//		}
//		// Only the loopback interface exists here.
//	}
//
// # Limits
//
// It needs Linux with user namespaces. Elsewhere the test is skipped.
package netns
