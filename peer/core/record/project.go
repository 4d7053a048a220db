package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// The prefixes of the records about deploys of projects.
const (
	ProjectReleasePrefix = "r/"
	ReleasedJobPrefix    = "rj/"
	ProjectLockPrefix    = "rl/"
)

// ProjectKey names a record among those of its kind.
type ProjectKey struct{ Project, ID string }

func parseProjectKey(key string) (ProjectKey, error) {
	project, id, _ := strings.Cut(key[len(PrefixOf(key)):], "/")
	if !api.ValidProjectName(project) || id == "" {
		return ProjectKey{}, fmt.Errorf("invalid record key %.80q for a project", key)
	}
	return ProjectKey{project, id}, nil
}

func (k ProjectKey) under(prefix string) string { return prefix + k.Project + "/" + k.ID }

// ProjectRelease is the record of one release of a project. Its key is not its number, so that the releases of both sides of a
// partition are kept. It is never changed in place.
type ProjectRelease struct {
	Number     int               `json:"number"`
	Deploy     string            `json:"deploy,omitempty"`  // the deploy that created it; "" if it records jobs that already existed
	Outcome    api.DeployOutcome `json:"outcome,omitempty"` // "" until an outcome is recorded
	StartedAt  time.Time         `json:"began"`
	Deployer   string            `json:"deployer,omitempty"`
	Commit     string            `json:"commit,omitempty"`
	Subject    string            `json:"subject,omitempty"`
	RollbackTo int               `json:"back_to,omitempty"`
	IsRepeat   bool              `json:"repeat,omitempty"` // nobody has rolled back: the deploy had the same result as release RollbackTo
	Services   []ReleasedService `json:"services"`

	Key     ProjectKey   `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// ReleasedService is a service in a [ProjectRelease].
type ReleasedService struct {
	api.DeployedService
	SpecID    string   `json:"spec,omitempty"`    // the ID of its [ReleasedJob]; "" until the deploy has written the job
	ETag      string   `json:"etag,omitempty"`    // of that version of the job
	Unchanged bool     `json:"carried,omitempty"` // the deploy leaves the job as it is
	Added     bool     `json:"added,omitempty"`
	Changed   []string `json:"changed,omitempty"`

	End api.ServiceEnd `json:"end,omitempty"` // outlasts the records of the job, so that a rollback repeats no one-time service
}

// ProjectReleaseKind declares the records r/PROJECT/ID.
var ProjectReleaseKind = declare(Kind[ProjectKey, *ProjectRelease]{
	Prefix:   ProjectReleasePrefix,
	Created:  incarnationOf,
	ParseKey: parseProjectKey,
	Decode:   decodeProjectRelease,
	Restore:  func(r *ProjectRelease, fresh gossip.Stamp) { r.Stamp = fresh },
})

func (r *ProjectRelease) stamp() *gossip.Stamp { return &r.Stamp }

// Record encodes the release for the table.
func (r *ProjectRelease) Record(now time.Time) (gossip.Record, error) {
	return Encode(r.Key.under(ProjectReleasePrefix), r, r.Stamp, r.Removed, now)
}

func decodeProjectRelease(rec gossip.Record) (*ProjectRelease, error) {
	release, key, err := decode[ProjectRelease](rec, parseProjectKey)
	if err != nil {
		return nil, err
	}

	release.Key = key
	release.Stamp = rec.Stamp
	release.Removed = rec.Removed
	return release, nil
}

// ReleasedJob is a job spec stored for a release. Releases with an identical spec share the record. Specs are stored separately because a
// whole project would not fit into one record.
type ReleasedJob struct {
	Spec   api.Job `json:"spec,omitzero"`    // zero in a tombstone, since variables may be secret
	Format int     `json:"format,omitempty"` // of Spec, see [Format]

	Key     ProjectKey   `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when it was first written, in Unix ms
	Removed bool         `json:"-"`
}

// ReleasedJobKind declares the records rj/PROJECT/ID.
var ReleasedJobKind = declare(Kind[ProjectKey, *ReleasedJob]{
	Prefix:   ReleasedJobPrefix,
	Created:  incarnationOf,
	ParseKey: parseProjectKey,
	Decode:   decodeReleasedJob,
	Restore:  func(j *ReleasedJob, fresh gossip.Stamp) { j.Stamp = fresh },
})

func (j *ReleasedJob) stamp() *gossip.Stamp { return &j.Stamp }

// Record encodes the specification for the table.
func (j *ReleasedJob) Record(now time.Time) (gossip.Record, error) {
	return Encode(j.Key.under(ReleasedJobPrefix), j, j.Stamp, j.Removed, now)
}

// decodeReleasedJob decodes the record of a job spec that was saved for a project's release.
func decodeReleasedJob(r gossip.Record) (*ReleasedJob, error) {
	job, key, err := decode[ReleasedJob](r, parseProjectKey)
	if err != nil {
		return nil, err
	}
	if job.Format > Format {
		return nil, fmt.Errorf("cannot decode record %s: unsupported format %d (this version of orch reads up to %d)", r.Key, job.Format, Format)
	}
	job.Key = key
	job.Stamp = r.Stamp
	job.Removed = r.Removed
	return job, nil
}

// ProjectLock is the record of the deploy that has the lock of a project. Its tombstone names the deploy that had it last.
type ProjectLock struct {
	Deploy   string    `json:"deploy"`
	Deployer string    `json:"deployer,omitempty"`
	Since    time.Time `json:"since"`

	Project string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // each deploy begins an incarnation, and each renewal is a version
	Removed bool         `json:"-"`
	SeenAt  time.Time    `json:"-"` // when this node got this version; the lock lasts from then, so that no clocks have to agree
}

// ProjectLockKind declares the records rl/PROJECT.
var ProjectLockKind = declare(Kind[string, *ProjectLock]{
	Prefix:    ProjectLockPrefix,
	Transient: true,
	ParseKey:  nameIn[string],
	Decode:    decodeProjectLock,
})

func (l *ProjectLock) stamp() *gossip.Stamp { return &l.Stamp }

// Record encodes the lock for the table.
func (l *ProjectLock) Record(now time.Time) (gossip.Record, error) {
	return Encode(ProjectLockPrefix+l.Project, l, l.Stamp, l.Removed, now)
}

// Held reports whether the lock is still held, that is, neither released nor expired. The lock may be nil.
func (l *ProjectLock) Held(now time.Time) bool {
	return l != nil && !l.Removed && now.Sub(l.SeenAt).Abs() < api.ProjectLockTime
}

func decodeProjectLock(r gossip.Record) (*ProjectLock, error) {
	lock, project, err := decode[ProjectLock](r, nameIn[string])
	if err != nil {
		return nil, err
	}

	lock.Project = project
	lock.Stamp = r.Stamp
	lock.Removed = r.Removed
	return lock, nil
}
