// Package experiment defines cluster experiments. An experiment consists of a question and steps, such as "kill the node with most tasks",
// that are repeated on fresh clusters.
//
// A [File] is read from YAML with [Parse]. [File.Cases] are the combinations of its settings, and [Target.Pick] chooses the nodes that a
// step applies to. [Case.Arrivals] draws the jobs that arrive at a rate, and [IdealQueue] computes how long they would wait for a central
// scheduler. This package does no I/O. Package live runs the steps on real nodes, and package results turns the recordings into
// statistics and reports.
package experiment
