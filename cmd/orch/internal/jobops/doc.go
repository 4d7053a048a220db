// Package jobops runs, changes and removes jobs, reads logs, and runs commands in tasks. The job commands, orch compose and the API's
// rollback all call it, so they share the same checks and messages.
//
// A [Changer] applies all changes to stored jobs with the same sequence of steps. [Run], [Exec] and [Logs] are the other operations.
package jobops
