// Package host implements the commands that manage orch on hosts over SSH. Each command gathers facts about all hosts with package
// machine, and builds a plan (*_plan.go) before it changes any host.
//
// The install command adds the binary and the systemd unit, and starts the agent, skipping steps that are already done. The host then joins
// the seed: a member of the named or local cluster, or else the first host. Each step is atomic and shows in the facts, so an interrupted
// run can be repeated.
//
// The upgrade command replaces the binary on one node at a time. It does not use the API, since that would make every admin token root on
// all nodes. On the node, swap.sh restarts the agent, and rolls back if that fails.
//
// The uninstall command removes nothing while the data directory contains the cluster secret. The agent deletes the secret after it leaves
// the cluster. The script remove.sh lists what is deleted and what stays.
package host
