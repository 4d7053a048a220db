// Package cluster implements the cluster-wide commands for tokens, backups and recovery.
package cluster
