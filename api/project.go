package api

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ProjectReleasesKept is the number of releases retained per project. They always include the last successful release.
const ProjectReleasesKept = 10

// ProjectLockTime is how long a project lock lasts unless it is renewed.
const ProjectLockTime = 25 * time.Second

// A Deployer records project releases and allows one deploy per project at a time. Both a node's [Service] and the client in package rest
// implement it.
//
// A deploy acquires the lock, begins a release, writes its jobs with Put, ends the release, and unlocks. The lock blocks other deploys but
// does not block writes to jobs.
type Deployer interface {
	// ProjectReleases lists the releases of a project, newest first. The list is empty if there is no such project.
	ProjectReleases(ctx context.Context, project string, q ReleaseQuery) ([]ProjectRelease, error)
	// LockProject acquires, renews or releases a project lock. It does not wait if another deploy holds the lock. An unlock fails
	// with NotStored while the removal of one of the project's jobs, volumes or secrets is on no disk.
	LockProject(ctx context.Context, project string, r LockRequest) (ProjectLock, error)
	// BeginRelease begins the next release of a project. It fails with Stale unless the deploy holds the lock.
	BeginRelease(ctx context.Context, project string, b ReleaseBegin) (ProjectRelease, error)
	// EndRelease finishes the deploy's release and returns the project's releases. A release that changed nothing is discarded unless it
	// failed.
	EndRelease(ctx context.Context, project string, e ReleaseEnd) ([]ProjectRelease, error)
}

// ReleaseState is the state of a project release.
type ReleaseState string

// The states of a project release.
const (
	ReleaseDeploying   ReleaseState = "deploying"   // jobs are being written, or some tasks are not ready yet
	ReleaseCanary      ReleaseState = "canary"      // canaries are waiting for promotion
	ReleaseCurrent     ReleaseState = "current"     // the latest successful release
	ReleaseReplaced    ReleaseState = "replaced"    // succeeded, and was superseded by a later successful release
	ReleaseFailed      ReleaseState = "failed"      // a service has failed
	ReleaseInterrupted ReleaseState = "interrupted" // the command exited early, or another release began before this one succeeded
)

// Good reports whether the release succeeded, which makes it a valid rollback target.
func (s ReleaseState) Good() bool { return s == ReleaseCurrent || s == ReleaseReplaced }

// ProjectRelease records the versions of all jobs in a project after a deploy or rollback.
type ProjectRelease struct {
	Number   int               `json:"number"`
	State    ReleaseState      `json:"state"`             // "deploying", "canary", "current", "replaced", "failed" or "interrupted"
	Time     time.Time         `json:"time"`              // when the release began
	By       string            `json:"by,omitempty"`      // the token name or, without one, the identity reported by the client
	Commit   string            `json:"commit,omitempty"`  // the git commit that was deployed
	Subject  string            `json:"subject,omitempty"` // the first line of that commit's message
	BackTo   int               `json:"back_to,omitempty"` // for a rollback, the number of the target release
	Repeat   bool              `json:"repeat,omitempty"`  // whether this is no rollback, but a deploy that equals release back_to
	Found    bool              `json:"found,omitempty"`   // whether this records the state that a deploy found, rather than produced
	Services []ReleasedService `json:"services"`
	Missing  []string          `json:"missing,omitempty"` // what the release requires that is no longer available in the cluster
}

// DeployedService holds the Compose settings of a service that are not part of its job.
type DeployedService struct {
	Name      string            `json:"name"`
	Job       string            `json:"job"`
	Image     string            `json:"image,omitempty"`      // the image reference as the user wrote it
	DependsOn map[string]string `json:"depends_on,omitempty"` // the condition for each service, as in Compose
	// Sources has an opaque hash for each local file or directory of the service. It covers the computer, the project's directory, and the
	// paths on that computer and in the container. A restart sends an edited file only if its hash is listed.
	Sources []string `json:"sources,omitempty"`
}

// ReleasedService is a service in one release of its project.
type ReleasedService struct {
	Service DeployedService `json:"service"`
	ETag    string          `json:"etag,omitempty"`    // the ETag of the job version; empty if the deploy did not reach it
	Added   bool            `json:"added,omitempty"`   // whether the release created the job
	Changed []string        `json:"changed,omitempty"` // the job fields and the paths of the files that the release changed
	Active  bool            `json:"active,omitempty"`  // whether the job is currently on this release
	Spec    *Job            `json:"spec,omitempty"`    // included only when a single release is requested
	// End is "completed" or "stopped" once this version of the service has stopped running. It is empty if the version is still running,
	// was replaced by an update, or ended without being observed by a node that supports this field.
	End ServiceEnd `json:"end,omitempty"`
}

// ServiceEnd is the reason why a version of a service stopped running.
type ServiceEnd string

// The values of ServiceEnd.
const (
	ServiceCompleted ServiceEnd = "completed" // all tasks exited on their own with code 0, as in a one-time import
	ServiceStopped   ServiceEnd = "stopped"   // the service was stopped or removed before it completed
)

// builtTag matches the tag that orch deploy gives an image after a build.
var builtTag = regexp.MustCompile(`^[0-9a-f]{12}$`)

// BuildID returns the short ID of the job's image if its project has built that image, and otherwise "".
func (j Job) BuildID() string {
	tag := j.Image[strings.LastIndexByte(j.Image, ':')+1:]
	built := j.Labels[LabelBuild] != "" || builtTag.MatchString(tag) // only the service with the build key has the label
	if !built || j.Pull != "never" {
		return ""
	}
	return tag
}

// ImageData returns the paths that the job's image declares as VOLUME and at which the job has data in an anonymous volume. It returns
// nil if the project builds the image, because a user who rolls back a project means its code. Tasks and volumes may include those of
// other jobs.
func (j Job) ImageData(tasks []Task, volumes []VolumeCopy) (paths []string) {
	if j.BuildID() != "" {
		return nil
	}

	for _, t := range tasks {
		for _, s := range t.Storage {
			if t.Job == j.Name && s.Declared && j.IsData(s) {
				paths = append(paths, s.Path)
			}
		}
	}

	// An anonymous volume counts even if none of the given tasks reports it.
	for _, v := range volumes {
		isOwn := v.Path != "" && slices.Contains(v.Jobs, j.Name) && j.LeavesToImage(v.Path)
		if isOwn && j.IsData(Storage{Path: v.Path, Kind: StorageAnonymous}) {
			paths = append(paths, v.Path)
		}
	}

	slices.Sort(paths)
	return slices.Compact(paths)
}

// ReleaseQuery holds the options for listing project releases.
type ReleaseQuery struct {
	Number int  // return only this release, with its job specifications; 0 lists all releases without specifications
	Check  bool // check that the images are still available on nodes or in registries
}

// LockAction is an operation on a project lock.
type LockAction string

// The operations on a project lock.
const (
	LockTake   LockAction = "take"   // succeeds unless another deploy holds the lock
	LockRenew  LockAction = "renew"  // succeeds unless another deploy has acquired the lock in the meantime
	LockGiveUp LockAction = "unlock" // does nothing unless the deploy holds the lock
)

// LockRequest acquires, renews or releases a project lock.
type LockRequest struct {
	Deploy string     `json:"deploy"`       // identifies the deploy: 8 to 32 random letters and digits
	Action LockAction `json:"action"`       // "take", "renew" or "unlock"
	By     string     `json:"by,omitempty"` // who is deploying, such as "ann@laptop"; the token name takes precedence
}

// ProjectLock describes the current or most recent holder of a project lock.
type ProjectLock struct {
	Granted bool      `json:"granted"` // whether the requesting deploy holds the lock
	By      string    `json:"by,omitempty"`
	Since   time.Time `json:"since,omitzero"`
}

// ReleaseBegin describes a release whose jobs are about to be written.
type ReleaseBegin struct {
	Deploy   string            `json:"deploy"` // the deploy ID used to acquire the lock
	Commit   string            `json:"commit,omitempty"`
	Subject  string            `json:"subject,omitempty"` // the commit subject
	BackTo   int               `json:"back_to,omitempty"` // for a rollback, the number of the target release
	Services []DeployedService `json:"services"`          // the services to write; the project's other jobs are included unchanged
}

// DeployOutcome is the result of a deploy.
type DeployOutcome string

// The outcomes of a deploy.
const (
	DeploySucceeded DeployOutcome = "succeeded"
	DeployFailed    DeployOutcome = "failed"
	DeployUnwatched DeployOutcome = "unwatched" // the client did not wait; the release succeeds once all its jobs are running it
	DeployRefused   DeployOutcome = "refused"   // a write was refused before any job had changed; the release is discarded
)

// ReleaseEnd ends a release.
type ReleaseEnd struct {
	Deploy  string        `json:"deploy"`  // the deploy ID used to acquire the lock
	Outcome DeployOutcome `json:"outcome"` // "succeeded", "failed", "unwatched" or "refused"
}

// Limits of a deploy request: the size of a text field in bytes, and the number of services.
const (
	maxDeployText       = 512
	maxDeployedServices = 1000
)

var deployID = regexp.MustCompile(`^[a-zA-Z0-9]{8,32}$`)

func checkDeployID(bad *fieldErrors, id string) {
	if !deployID.MatchString(id) {
		bad.add("deploy", "must be 8 to 32 letters and digits")
	}
}

func checkDeployText(bad *fieldErrors, at, text string) {
	if len(text) > maxDeployText {
		bad.add(at, "has %d bytes (at most %d)", len(text), maxDeployText)
	}
}

// Validate returns an Invalid error that lists every problem in r, or nil.
func (r LockRequest) Validate() error {
	var bad fieldErrors
	checkDeployID(&bad, r.Deploy)
	checkChoice(&bad, "action", string(r.Action), string(LockTake), string(LockRenew), string(LockGiveUp))
	checkDeployText(&bad, "by", r.By)
	return bad.invalid("the lock request is not valid")
}

// Validate returns an Invalid error that lists every problem in b, or nil.
func (b ReleaseBegin) Validate() error {
	var bad fieldErrors
	checkDeployID(&bad, b.Deploy)
	checkDeployText(&bad, "commit", b.Commit)
	checkDeployText(&bad, "subject", b.Subject)
	if b.BackTo < 0 {
		bad.add("back_to", "must be a release number")
	}
	bad.atMost("services", len(b.Services), maxDeployedServices)
	jobs, names := map[string]bool{}, map[string]bool{}
	for i, s := range b.Services {
		at := fmt.Sprintf("services/%d", i)
		if !ValidJobName(s.Job) || jobs[s.Job] {
			bad.add(at+"/job", "invalid or duplicate job name %.80q", s.Job)
		}
		if s.Name == "" || names[s.Name] {
			bad.add(at+"/name", "must be unique and not empty")
		}
		checkDeployText(&bad, at+"/name", s.Name)
		checkDeployText(&bad, at+"/image", s.Image)
		for k, source := range s.Sources {
			checkDeployText(&bad, fmt.Sprintf("%s/sources/%d", at, k), source)
		}
		jobs[s.Job], names[s.Name] = true, true
	}
	return bad.invalid("the release is not valid")
}

// Validate returns an Invalid error that lists every problem in e, or nil.
func (e ReleaseEnd) Validate() error {
	var bad fieldErrors
	checkDeployID(&bad, e.Deploy)
	checkChoice(&bad, "outcome", string(e.Outcome),
		string(DeploySucceeded), string(DeployFailed), string(DeployUnwatched), string(DeployRefused))
	return bad.invalid("the request to finish the release is not valid")
}
