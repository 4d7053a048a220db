// Package jobview shows what the commands about jobs have in common: the tables of jobs, dry runs, auctions and resource use, the
// overview of a cluster, and warnings about jobs that will not work as their user probably expects.
package jobview
