// Package jobview prints what the commands that list, create or change jobs have in common: the tables of jobs and of dry runs,
// schedules, and warnings about jobs that will not work as their user probably expects.
package jobview
