// Package agent implements the commands that run the local agent and join or leave a cluster, and the hidden commands that orch runs as
// subprocesses.
package agent
