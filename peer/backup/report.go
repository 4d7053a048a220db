package backup

import "github.com/exitae337/orchestergo/api"

// A Report says what a restore makes of a backup, and what a person has to bring back by other means. All lists are sorted.
type Report struct {
	Jobs    []string // all are stopped
	Secrets []string // registry logins among them

	Volumes []Data   // the named volumes, whose data no backup has
	Dirs    []Data   // the directories of nodes that tasks write to
	Unnamed []Data   // the unnamed volumes of tasks, by their paths in the container
	Images  []string // the images that no registry is known to have

	Bound []Binding // what ties jobs to the old machines
	// Unheld has the jobs that write data for which no task waits: global jobs, jobs with network storage, and jobs with
	// only anonymous volumes that are no database server.
	Unheld []string

	// Tokens has the API tokens. They are not restored, since each names the certificate of the former cluster, and some may have been
	// removed after the backup.
	Tokens    []api.Token
	Receivers []string // of notifications; all are switched off
	Addresses []string // the floating ones; all are switched off
	LeftOut   []string // a sentence for each record that cannot be restored
}

// Data is something on a machine of the former cluster.
type Data struct {
	Name   string   // of the volume, or a path
	Task   string   // the task that has written to the path; "" for a named volume
	Node   string   // the name of the node that had it
	Copies []string // the names of the nodes that had a replica
}

// A Binding says what tied a job to a machine of the former cluster.
type Binding struct {
	Job  string
	What string // such as "volume pgdata on first"
}
