// Package console is how a command reaches the outside, without its command line: the streams and variables in an [Env], the [Client] of
// a node's API, and the [Session] that hands both to a library. It does not depend on cobra; package cli has the half that does.
//
// Results go to stdout. Notes, warnings and hints go to stderr, through [Env.Report]. Errors are returned, and printed once by the caller
// at the top.
package console
