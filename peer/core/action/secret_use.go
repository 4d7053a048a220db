package action

// A job says which version of each of its secrets the tasks have. When a secret gets another value, the
// job's coordinator writes the new version into the job, and the tasks are replaced like after any other
// change. So there is no second way to update tasks, and a job that has missed a change gets it later.

// FollowSecrets makes a job use the present values of its secrets.
type FollowSecrets struct {
	Job  string
	ETag string // of the version that uses others
}

func (a FollowSecrets) String() string { return "follow the secrets of " + a.Job }
