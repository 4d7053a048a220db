// Package effect defines the I/O operations that the core requests from the container engine, the disk, and other nodes. A flow (package
// flow) yields one effect after the other. A real node executes them with its drivers and RPCs, and the simulator with simulated engines,
// so both run the same flows.
//
// These rules hold for all effects:
//
//   - The fields after a blank line are results. They are valid if there was no error, and an effect that has any is passed as a pointer.
//   - A field Driver is the name of one of this node's drivers.
//   - The executor makes no decisions, and fails on an unknown effect type.
package effect
