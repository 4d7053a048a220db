// Package members describes the nodes of a cluster, and decides which of them are dead. It has no sockets. Package gossip/presence feeds it
// Serf's events and dials nodes on its behalf.
//
// [Member] is one boot of a node. [Detector] is a failure detector that notices faster than Serf when a process
// has died, and [OverloadMonitor] keeps an overloaded node from declaring healthy ones failed.
package members
