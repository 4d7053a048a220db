// Package clustercmd has the commands about a cluster as a whole: its tokens, its backups, and recovery.
package clustercmd
