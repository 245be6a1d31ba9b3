// Package scenarios has only tests. They are small programs on the public API, each of which lies near a
// refusal, a wait, a copy or a default, and shows that this does not stop a correct program.
//
// They need the build tag wide.
package scenarios
