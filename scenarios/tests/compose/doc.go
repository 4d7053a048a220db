// Package compose compares orch compose on a cluster with the real Docker Compose on one engine.
//
// A seed generates a small project and a sequence of commands, which both sides run. After each step, every running container appends a
// unique line to a file in each of its paths, and prints all files that it sees. These lines, the existing volumes, the running
// containers and the success of the command must be the same on both sides, except for the list in allowed.go. On the cluster, tasks
// are also moved and nodes are drained, while Docker Compose does nothing.
//
// Most machines have a past: volumes of Docker Compose on one or two nodes, or a container that
// still writes to them. The nodes allow different things, and the user may be on another computer.
//
// The package has no model of what a command does to data: the expected result is whatever Docker Compose did. It reads the state of
// both sides from their Docker engines, and asks orch only whether a command has finished.
//
// The generator leaves out three things that orch does not offer: a task with volumes that are on different nodes, cp with a stopped
// service, and an edit of a shipped file without a deploy or restart. It also leaves out volumes_from with several replicas, where Docker
// Compose picks an arbitrary one.
//
// Seed 0 has fixed steps: restart and start after edits, --force-recreate, --renew-anon-volumes and rm -v. After a restart or one of these
// flags, the same tasks must have new containers.
//
// TestSameAsDockerCompose in scenarios/tests/docker provides the machines. It needs root, .ci/get-docker and a static busybox:
//
//	ORCH_TEST_INTEGRATION=1 go test ./scenarios/tests/docker -run SameAsDockerCompose -diff.seeds 60 -timeout 2h
//	ORCH_TEST_INTEGRATION=1 go test ./scenarios/tests/docker -run SameAsDockerCompose -diff.seed 17
//
// A seed fixes the project and the steps, but not the node that wins an auction, so a replay can take another path.
package compose
