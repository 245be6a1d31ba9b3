// Package nodetest runs whole nodes, with any ledger and any consensus engine, on simulated
// machines, links and disks.
//
// [Simulate] gives a test a [Cluster] whose machines are all down. The test changes the genesis,
// the machines or the hooks as it needs, and then runs its script:
//
//	setup := nodetest.Setup{Validators: 4, Engine: entry.Engine}
//	err := nodetest.Simulate(seed, setup, open, func(c *nodetest.Cluster[state, transaction]) {
//		c.Start(c.All()...)
//		c.Reach(3, c.All()...)
//		c.Crash(0)
//		c.Start(0)
//		c.Agree(6, c.All()...)
//	})
//
// Code that controls the machines itself, such as a scenario.Scenario, calls [New], and then
// [Network.Run] for each incarnation of a node. [Cluster.Config] and [Cluster.Launch] are the two
// halves of a start, and also work outside a simulation.
//
// All that does not depend on the ledger's types belongs to [Network], which is compiled once.
//
// # Concurrency
//
// A simulation runs one task at a time, so a script may change fields between its steps. A node
// reads them when it boots, which is after [Network.Start] has returned.
//
// # Errors
//
// A method that takes a context returns its error. The others are steps of a script: one that
// fails aborts the script, and Simulate returns the reason with the state of every node. So does
// a failed assertion that was given the cluster in place of a *testing.T. A node that ends by
// itself fails the script, unless that was expected: see [Machine.MayFail].
//
// # Limits
//
// Every wait has a limit in virtual time, and a simulation ends after 50 million steps.
package nodetest
