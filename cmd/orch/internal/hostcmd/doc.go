// Package hostcmd has the commands that manage orch on hosts over SSH. Each reads the facts of all hosts through package machine, and
// decides from them in its file *_plan.go before it changes any host.
//
// The command install gives each host what it lacks of binary, unit and running agent. The host then joins the seed: a member of the
// named or local cluster, or else the first host. Each step is atomic and shows in the facts, so an interrupted run can be repeated.
//
// The command upgrade replaces the binary on one node after the other. It does not use the API, since that would make every admin token
// root on all nodes. On the node, swap.sh restarts the agent, and rolls back if that fails.
//
// The command uninstall removes nothing while the data directory has the cluster secret, which the agent deletes when it has left.
// Its script remove.sh lists what is deleted and what stays.
package hostcmd
