// Package node implements the commands that list and change nodes, and orch rebalance.
package node
