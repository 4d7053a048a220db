// Package cli provides helpers shared by orch's commands: argument validation, common flags, shell completion and cluster selection.
// Libraries do not import it. Commands pass them plain values and a session from [NewSession].
//
// A command returns its error without printing it; package commands prints it and turns it into an exit code.
package cli
