// Package steer is the contract between a model of package rule and a scheduler that chooses all of
// its steps: which facts and messages arrive, and which timers expire.
//
// # Limits
//
// Processes are numbered by their place in World.Peers. The world must have Turns, Unbatched and
// PromptHost, and none of Once, Unsynced and UntrackedTimers.
package steer
