package api

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// ProjectReleasesKept is how many releases of a project a cluster keeps. The last good one is always among them.
const ProjectReleasesKept = 10

// ProjectLockTime is how long the lock of a project lasts unless it is renewed.
const ProjectLockTime = 25 * time.Second

// AlertBetweenReleases says that a deploy has left the services of a project with different releases.
const AlertBetweenReleases AlertKind = "between_releases"

// A Deployer keeps the releases of projects, and lets one deploy of a project run at a time. The [Service] of a node and that of
// package rest are Deployers.
//
// A deploy takes the lock, begins a release, writes its jobs with Put, ends the release, and unlocks. The lock holds up other
// deploys, and no writes to jobs.
type Deployer interface {
	// ProjectReleases lists the releases of a project, newest first. The list is empty if there is no such project.
	ProjectReleases(ctx context.Context, project string, q ReleaseQuery) ([]ProjectRelease, error)
	// LockProject takes, renews or gives up the lock of a project. It does not wait for another deploy.
	LockProject(ctx context.Context, project string, r LockRequest) (ProjectLock, error)
	// BeginRelease begins the next release of a project. It fails with Stale unless the deploy has the lock.
	BeginRelease(ctx context.Context, project string, b ReleaseBegin) (ProjectRelease, error)
	// EndRelease ends the release that a deploy has begun, and lists the releases. One that neither failed nor changed
	// anything is dropped.
	EndRelease(ctx context.Context, project string, e ReleaseEnd) ([]ProjectRelease, error)
}

// ReleaseState says what has become of a release of a project.
type ReleaseState string

// The states of a release of a project.
const (
	ReleaseDeploying   ReleaseState = "deploying"   // its jobs are being written, or their tasks are not all good yet
	ReleaseCanary      ReleaseState = "canary"      // its canaries wait to be promoted
	ReleaseCurrent     ReleaseState = "current"     // it is the last good one
	ReleaseReplaced    ReleaseState = "replaced"    // it was good, and so is a later one
	ReleaseFailed      ReleaseState = "failed"      // a service has failed
	ReleaseInterrupted ReleaseState = "interrupted" // its command ended early, or another release began before it was good
)

// Good reports whether all services of the release have run, so that a rollback can go back to it.
func (s ReleaseState) Good() bool { return s == ReleaseCurrent || s == ReleaseReplaced }

// ProjectRelease is the versions of all jobs of a project after one deploy or rollback.
type ProjectRelease struct {
	Number   int               `json:"number"`
	State    ReleaseState      `json:"state"`             // "deploying", "canary", "current", "replaced", "failed" or "interrupted"
	Time     time.Time         `json:"time"`              // when it began
	By       string            `json:"by,omitempty"`      // the name of the token, or else who the client says it is
	Commit   string            `json:"commit,omitempty"`  // of the git checkout that was deployed
	Subject  string            `json:"subject,omitempty"` // the first line of that commit's message
	BackTo   int               `json:"back_to,omitempty"` // of a rollback: the release that it went back to
	Found    bool              `json:"found,omitempty"`   // no deploy has made it: the next one found the jobs like this
	Services []ReleasedService `json:"services"`
	Missing  []string          `json:"missing,omitempty"` // what it needs, and the cluster does not have any more
}

// DeployedService is what a Compose file says of a service beyond its job.
type DeployedService struct {
	Name      string            `json:"name"`
	Job       string            `json:"job"`
	Image     string            `json:"image,omitempty"`      // as the user wrote it
	DependsOn map[string]string `json:"depends_on,omitempty"` // the condition for each service, as in Compose
}

// ReleasedService is a service in one release of its project.
type ReleasedService struct {
	Service DeployedService `json:"service"`
	ETag    string          `json:"etag,omitempty"`    // of the job's version; empty if the deploy did not get to it
	Added   bool            `json:"added,omitempty"`   // the release has created the job
	Changed []string        `json:"changed,omitempty"` // the fields of the job that the release has changed, and the paths of such files
	Active  bool            `json:"active,omitempty"`  // the job has this release now
	Spec    *Job            `json:"spec,omitempty"`    // only if one release was asked for
	// End is "completed" or "stopped" once this version of the service has stopped running. It is empty while the version runs, if an
	// update has replaced it, and if no node of a release that records this saw it end.
	End ServiceEnd `json:"end,omitempty"`
}

// ServiceEnd says why a version of a service has stopped running.
type ServiceEnd string

// The ends of a service.
const (
	ServiceCompleted ServiceEnd = "completed" // all its tasks have exited by themselves with code 0, as those of a one-time import do
	ServiceStopped   ServiceEnd = "stopped"   // it was stopped or removed before that
)

// builtTag matches the tag that orch deploy gives an image after a build.
var builtTag = regexp.MustCompile(`^[0-9a-f]{12}$`)

// BuildID returns the short ID of the job's image if its project has built that image, and otherwise "".
func (j Job) BuildID() string {
	tag := j.Image[strings.LastIndexByte(j.Image, ':')+1:]
	built := j.Labels[LabelBuild] != "" || builtTag.MatchString(tag) // only the service with the key build has the label
	if !built || j.Pull != "never" {
		return ""
	}
	return tag
}

// ImageData returns the paths that the job's image declares as VOLUME and at which the job mounts nothing but an anonymous volume. A
// rollback of a project treats them as data. It returns nil if the project builds the image, since such a VOLUME is mostly inherited from
// a base image. Tasks and volumes may include those of other jobs.
func (j Job) ImageData(tasks []Task, volumes []VolumeCopy) (paths []string) {
	if j.BuildID() != "" {
		return nil
	}

	for _, t := range tasks {
		for _, s := range t.Storage {
			if t.Job == j.Name && s.Declared && !s.ReadOnly {
				paths = append(paths, s.Path)
			}
		}
	}

	// Nodes up to 0.5.0 report no storage of tasks.
	for _, v := range volumes {
		if v.Path != "" && slices.Contains(v.Jobs, j.Name) && j.LeavesToImage(v.Path) {
			paths = append(paths, v.Path)
		}
	}

	slices.Sort(paths)
	return slices.Compact(paths)
}

// ReleaseQuery says what to list of the releases of a project.
type ReleaseQuery struct {
	Number int  // only this release, with the specifications of its jobs; 0 lists all without them
	Check  bool // ask nodes and registries whether they still have the images
}

// LockAction says what to do with the lock of a project.
type LockAction string

// What a deploy can do with the lock of a project.
const (
	LockTake   LockAction = "take"   // succeeds unless another deploy has the lock
	LockRenew  LockAction = "renew"  // succeeds unless another deploy has had the lock since
	LockGiveUp LockAction = "unlock" // does nothing unless the deploy has the lock
)

// LockRequest is about the lock of a project.
type LockRequest struct {
	Deploy string     `json:"deploy"`       // identifies the deploy: 8 to 32 random letters and digits
	Action LockAction `json:"action"`       // "take", "renew" or "unlock"
	By     string     `json:"by,omitempty"` // who deploys, such as "ann@laptop"; the name of the token wins over it
}

// ProjectLock says who has the lock of a project, or had it last.
type ProjectLock struct {
	Granted bool      `json:"granted"` // the deploy that asks has it
	By      string    `json:"by,omitempty"`
	Since   time.Time `json:"since,omitzero"`
}

// ReleaseBegin describes a release whose jobs are about to be written.
type ReleaseBegin struct {
	Deploy   string            `json:"deploy"` // as for the lock
	Commit   string            `json:"commit,omitempty"`
	Subject  string            `json:"subject,omitempty"` // of the commit; earlier releases refuse the field
	BackTo   int               `json:"back_to,omitempty"` // of a rollback: the release that it goes back to
	Services []DeployedService `json:"services"`          // those to be written; the other jobs of the project are taken as they are
}

// DeployOutcome says how a deploy has ended.
type DeployOutcome string

// The outcomes of a deploy.
const (
	DeploySucceeded DeployOutcome = "succeeded"
	DeployFailed    DeployOutcome = "failed"
	DeployUnwatched DeployOutcome = "unwatched" // the command does not wait; the release is good once all its jobs run it
)

// ReleaseEnd ends a release.
type ReleaseEnd struct {
	Deploy  string        `json:"deploy"`  // as for the lock
	Outcome DeployOutcome `json:"outcome"` // "succeeded", "failed" or "unwatched"
}

// Limits of what a client says of a deploy, in bytes and in services.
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

// Validate returns an Invalid error with all that is wrong with r.
func (r LockRequest) Validate() error {
	var bad fieldErrors
	checkDeployID(&bad, r.Deploy)
	checkChoice(&bad, "action", string(r.Action), string(LockTake), string(LockRenew), string(LockGiveUp))
	checkDeployText(&bad, "by", r.By)
	return bad.invalid("the lock request is not valid")
}

// Validate returns an Invalid error with all that is wrong with b.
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
		jobs[s.Job], names[s.Name] = true, true
	}
	return bad.invalid("the release is not valid")
}

// Validate returns an Invalid error with all that is wrong with e.
func (e ReleaseEnd) Validate() error {
	var bad fieldErrors
	checkDeployID(&bad, e.Deploy)
	checkChoice(&bad, "outcome", string(e.Outcome), string(DeploySucceeded), string(DeployFailed), string(DeployUnwatched))
	return bad.invalid("the request to finish the release is not valid")
}
