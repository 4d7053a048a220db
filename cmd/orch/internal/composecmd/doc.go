// Package composecmd is the command orch compose, which takes the commands and flags of docker compose with their meanings.
//
// It reads a [project]: what the Compose files say, and which jobs the cluster has. A pure function then translates the command and its
// flags to a [script], and a [session] runs that. Each [step] of a script has the values for one call of the library that the matching
// command of orch uses too: package deploy, jobops or taskcopy. A dry run shows that command.
//
// The lists, such as ps, are printed here, since scripts rely on the fields of docker compose.
package composecmd
