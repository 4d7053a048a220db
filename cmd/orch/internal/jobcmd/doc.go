// Package jobcmd has the commands that run, change and show jobs and their tasks, and those for their images and secrets.
package jobcmd
