// Package health runs the health checks that a container engine does not: network checks from the node, and checks of plain processes.
//
// The task is healthy when a check passes, and unhealthy after the configured number of consecutive failures, as with Docker. Unlike
// Docker's, the first checks come soon after the start, so that clients need not wait for a whole interval. Failures do not count until one
// interval and the start period have passed.
//
// Nothing is stored. When an agent starts, its health checks start over. They run immediately for tasks that have run for longer than one
// interval.
package health
