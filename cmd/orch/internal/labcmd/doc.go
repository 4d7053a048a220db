// Package labcmd has the commands that try orch out on one machine and do not touch the cluster that the machine belongs to:
// orch lab breaks a cluster by hand, orch scenario runs repeatable experiments, and orch simulate places the tasks of a trace.
// The work itself is done by the packages below scenarios.
package labcmd
