// Package volume implements orch volume.
package volume
