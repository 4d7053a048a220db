// Package jobcmd implements the commands that run, change and show jobs and their tasks.
package jobcmd
