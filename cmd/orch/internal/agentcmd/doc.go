// Package agentcmd has the commands that run the agent of this machine and take it into and out of a cluster, and the
// hidden commands that orch starts itself.
package agentcmd
