package api

import "context"

// A DeployedValue is a value that a deploy has sent for a secret or config. A job of that project which names its version keeps it,
// whatever later deploys send. It is stored while a job or a release names it, and for an hour after that.
type DeployedValue struct {
	Project string `json:"project"`
	Version string `json:"version"` // for the field of that name in the secrets of a job
	// Overridden says that the secret was set directly after this value was sent. A job that names it gets the current value.
	Overridden bool `json:"overridden,omitempty"`
}

// UnsentVersion is the version that a dry run gives a value which the cluster does not have. The dry run of a job accepts it.
const UnsentVersion = "unsent"

// ValueOptions says for whom a value is sent.
type ValueOptions struct {
	Project string
	DryRun  bool // store nothing
}

// ValueSender is an optional interface of a [Service] that makes files a part of the versions of jobs.
type ValueSender interface {
	// SendValue stores a value of a secret for the jobs of a project, and creates the secret if there is none. It changes no job.
	// The value becomes the current one of the secret when a job runs well with it. SendValue fails with NewerRelease while a member
	// runs a release before 0.5.0.
	SendValue(ctx context.Context, name string, value []byte, o ValueOptions) (DeployedValue, error)
}
