// Package jobview prints the output shared by the job commands: tables of jobs, dry runs, auctions and resource use, the overview of a
// cluster, and warnings about jobs that will not work as their user probably expects.
package jobview
