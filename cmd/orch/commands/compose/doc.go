// Package compose implements orch compose, which accepts the commands and flags of docker compose.
//
// A command first loads a [project] from the Compose files and the cluster's jobs. A pure function translates the command and its flags
// into a [script], which a [session] runs. Each [step] is one call to package deploy, jobops or taskcopy, the libraries behind the native
// orch commands. A dry run prints the equivalent native command.
//
// The lists, such as ps, are printed here, since scripts rely on the fields of docker compose.
package compose
