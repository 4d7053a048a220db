package action

// RollBack gives a job its previous version again, since a task of the present one has failed.
type RollBack struct {
	Job  string
	ETag string // of the version that failed
	Why  string
}

func (a RollBack) String() string { return "roll back " + a.Job }
