// Package job implements the commands that run, change and show jobs and their tasks.
package job
