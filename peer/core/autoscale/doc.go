// Package autoscale decides how many tasks an autoscaled job needs, from their CPU use.
//
// Every [Interval], the first two responsive nodes in a job's ranking ask the nodes of its tasks for
// the CPU time of each container. Each of the two keeps its own [History] in memory, and [Decide]
// turns that into a number of tasks. Only a change is written, as a [record.Count].
//
// The second node applies the same rules one reading later, and so writes only if the first has
// not. That needs no handover, and covers a node that gossips but cannot measure or write. It is safe
// for both to write: the larger of two concurrent counts wins.
//
// A [Load] has a lower and an upper bound. Increases use the lower one, which leaves out the tasks
// that are unknown or not at work. Decreases use the upper one, which exists only if every task
// has a reading. An isolated node may therefore add tasks, but never removes any.
package autoscale
