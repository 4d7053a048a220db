// Package cli has what the commands of orch share: the [Env] through which a command reaches the outside, the [Client] of a
// node's API, checks of arguments, the flags for output and filters, and shell completion.
//
// A command writes its result to stdout, and progress, warnings and errors to stderr. It returns its error without printing it;
// package commands prints it and turns it into an exit code.
package cli
