// Package volumecmd has the command orch volume.
package volumecmd
