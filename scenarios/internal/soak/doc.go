// Package soak breaks a running cluster at random for as long as one likes, and checks from
// outside that it keeps its promises.
//
// [Schedule] turns a seed into a list of faults: which node is killed, paused, cut off or
// given an old disk, when, and for how long. [Run] injects them into the nodes of a
// [lab.Lab] while it sends requests to random nodes. After each round of faults it
// repairs everything and checks the cluster. It ends with a time in which nothing may happen.
//
// The checks use what the nodes answered ([journal] notes it, and with it what each job may
// be), what they answer now, and samples of the process table ([watch]). The same seed gives
// the same faults and the same kinds of requests, but not the same run: the timing of the
// nodes differs.
//
// Pure: schedule.go (the faults), journal.go (what each job may be), watch.go (what the
// samples show), verdict.go (what is wrong once the cluster should have settled) and most of
// split.go (which duplicate instances a cut explains). The edges: faults.go, workload.go, sample.go,
// foreign.go, quiet.go, vitals.go. run.go puts them together.
package soak
