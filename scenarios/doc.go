// Package scenarios contains orch's end-to-end tests. It starts real nodes as local processes, uses them through their command line and
// HTTP API, kills them, cuts their network and fills their disks, and checks that the promises to users still hold.
//
// Faster tests cover the same scenarios: package peer runs whole nodes in virtual time, and scenarios/tests/sim simulates their decision logic. A
// test belongs here if it needs what only a real system has: signals, processes, disks, network stacks, docker engines, or another release
// of orch.
//
// Package lab, below this one, starts the clusters.
package scenarios
