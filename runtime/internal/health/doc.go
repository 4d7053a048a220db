// Package health makes the health checks that no container engine makes: those that the node makes
// itself, and those of plain processes.
//
// The task is healthy when a check passes, and unhealthy after so many failures in a row, as with Docker.
// Unlike Docker's, the first checks come soon after the start, so that clients need not wait for a whole
// interval. Failures do not count until one interval and the start period have passed.
//
// Nothing is stored. When an agent starts, the checks of its tasks begin anew, at once for tasks that
// have run for longer than one interval.
package health
