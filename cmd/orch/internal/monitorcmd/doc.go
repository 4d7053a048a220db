// Package monitorcmd has the commands that tell how a cluster is doing: status, stats, events, check, notify and ui.
package monitorcmd
