// Command locks is a replicated lock service in two builds, which show how an application changes while it
// runs. Version 1 has plain locks. Version 2 adds leases, and a second container.
// docs/guides/change-a-service.md is the guide.
//
//	locks -dir DIR                                  # prints the member's ID
//	locks -dir DIR -build 1 ID@HOST:PORT ...        # runs it
//
// A member reads commands as JSON from its input, such as {"Name": "backup", "Owner": "alice"}, and
// prints the lock after each. It stops when the input ends.
package main
