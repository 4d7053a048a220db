// Package lab implements the commands for experiments on one host. They do not affect the host's own cluster: orch lab runs a test
// cluster with manual fault injection, orch scenario runs repeatable experiments, and orch simulate places the tasks of a trace. The work
// itself is done by the packages below scenarios.
package lab
