// Package datatest tests that orch never loses good data of a named volume. It has nothing but tests, for Linux, which need
// neither root nor Docker.
//
// Whole nodes run in one process, in the virtual time of package peertest. The network and the containers are in memory. The
// tables, volumes, replicas and histories are real files, and the tests reach the nodes only through api.Service. One task writes
// to one volume. A model knows what it has written, and checks after each step:
//
//   - Each snapshot that a replica lists can be restored, and has what the volume had then.
//   - Each file that the task has neither deleted nor overwritten is in a listed volume or replica, unless a user has removed
//     that by name, or the file was only on a disk that was destroyed.
//   - A replica keeps its history.
//   - The task never runs on two machines. It starts only on data that the volume has had, and on an empty volume only if a
//     person has asked for that. While nothing is wrong with its machine, it starts with all that it has left there.
//
// Some things are simpler than on real machines. The task writes whole changes between two steps of the agents. A crash loses
// nothing that was written to a file, and no disk is full. A wrong clock is seen only by the code that dates replicas. Disks are
// directories, so only the engine knows of mounts.
//
// TestSeeds draws its steps from a seed, and a run that fails prints them. The order in which goroutines run is not drawn, so a
// seed may need several runs to fail again:
//
//	go test ./scenarios/datatest -run TestSeeds -seeds 2000
//	go test ./scenarios/datatest -run TestSeeds -seed 17 -count 10
//
// With ORCH_TEST_LOG=info or debug, it also prints the logs of the agents.
//
// # Files
//
//   - cluster: the machines and their agents
//   - faults: what can happen to a machine and its disks
//   - files: the contents of a volume, and how the task changes them
//   - user: commands, and the advice in messages
//   - model: what the task has written, and what a user or a fault has allowed to go
//   - check: what has to be true
//   - seeds, cases: the tests
package datatest
