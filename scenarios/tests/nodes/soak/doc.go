// Package soak injects random faults into a running cluster for a given duration, and checks its guarantees from outside.
//
// [Schedule] turns a seed into a list of faults: which node is killed, paused, cut off or given an old disk, when, and for how long. [Run]
// injects them into the nodes of a [lab.Lab] while it sends requests to random nodes. After each round of faults it repairs everything and
// checks the cluster. It ends with a quiet period in which the cluster must not change.
//
// The checks use the nodes' earlier responses (from which [journal] derives each job's possible states), their current responses, and
// samples of the process table ([watch]). The same seed gives the same faults and the same kinds of requests, but not the same run: the
// timing of the nodes differs.
//
// These files do no I/O: schedule.go (faults), journal.go (possible job states), watch.go (sample analysis), verdict.go (checks of the
// settled cluster) and most of split.go (duplicate instances caused by a partition). The I/O is in faults.go, workload.go, sample.go,
// foreign.go, quiet.go and vitals.go. run.go combines them.
package soak
