// Package console provides a command's I/O. An [Env] holds the standard streams and environment variables, a [Client] calls a node's API,
// and a [Session] passes both to a library. Helpers that depend on cobra are in package cli.
//
// Results go to stdout. Notes, warnings and hints go to stderr, through [Env.Report]. Errors are returned, and printed once by the
// top-level caller.
package console
