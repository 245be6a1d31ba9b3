// Command counter is the smallest replicated service. Each member counts the lines on its standard
// input in a shared map. docs/guides/replicate-a-service.md explains it.
//
//	counter DIR                   prints the member's ID
//	counter DIR ID@HOST:PORT ...  runs the member until its input ends
//
// The variable COUNTER_ADMIN names the ID that may operate the member with examples/admin.
package main
