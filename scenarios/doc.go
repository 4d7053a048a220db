// Package scenarios tests orch from outside. It starts real nodes as processes of this
// machine, uses them through their command line and HTTP API, kills them, cuts their network
// and fills their disks, and checks that the promises to users still hold.
//
// The same stories are told faster elsewhere: package peer runs whole nodes in virtual time,
// and scenarios/sim runs the deciding parts of them in a simulation. A test belongs here if it
// needs what only a real system has: signals, processes, disks, network stacks, docker
// engines, or another release of the program.
//
// Package lab, below this one, starts the clusters.
package scenarios
