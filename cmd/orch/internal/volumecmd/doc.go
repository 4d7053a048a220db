// Package volumecmd implements orch volume.
package volumecmd
