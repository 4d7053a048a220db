// Package cli has what the commands of orch share about their command lines: checks of arguments, common flags, shell completion, and
// the choice of the cluster. Libraries do not import it. A command gives them values, and a session from [NewSession].
//
// A command returns its error without printing it; package commands prints it and turns it into an exit code.
package cli
