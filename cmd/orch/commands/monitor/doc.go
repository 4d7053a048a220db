// Package monitor implements the monitoring commands: status, stats, events, inspect, check, notify and ui.
package monitor
