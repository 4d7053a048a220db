// Package peertest runs clusters of whole nodes in one process, in the virtual time of testing/synctest. Agents, gossip,
// streams and data directories are real. The network and the container engines are in memory.
//
//	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
//		c.Run(time.Minute, peertest.Service("web", 6))
//		c.Crash(c.Nodes[0])
//		c.Settle(time.Minute, c.Live()...)
//	})
//
// A [Node] is a machine, and its [Agent] is an api.Service. [Agent.ServeAPI] offers that over HTTP, as commands need it.
// A package that peer imports can use peertest from its external tests. Nothing in a test may wait for a real socket or
// process, since virtual time stands still meanwhile.
//
// A test that fails prints the logs of the agents. ORCH_TEST_LOG=debug enables debug logging.
//
// # Files
//
// The harness:
//
//   - cluster, node: [Test], and how agents start and stop
//   - engine, volumes, taskvolumes: container engines, without and with directories for volumes
//   - past: volumes and containers that orch did not create
//   - host, outside, serve: the connections of an agent to nodes, to other services and to clients
//   - lan: an in-memory LAN for floating addresses
//
// What a test does with it:
//
//   - jobs: submitting jobs and recording what should run
//   - faults, rekeys: broken links and disks, and a new secret
//   - wait: [Cluster.Within], and conditions for it
//   - history, observe: what engines have done, and what nodes report
//
// What is checked:
//
//   - settled: every desired task runs exactly once, and all nodes agree
//   - invariants: what has to be true at all times, in every test
package peertest
