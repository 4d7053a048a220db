// Package jobops does what the commands about jobs and tasks ask for: it runs, changes and removes jobs, reads logs, and runs commands in
// tasks. The commands of package jobcmd, orch compose and the rollbacks of the API all call it with values, so each has the same checks
// and messages.
//
// A [Changer] takes every change to stored jobs through the same steps. [Run], [Exec] and [Logs] are the other requests.
package jobops
