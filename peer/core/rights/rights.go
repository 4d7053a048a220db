// Package rights decides what the holder of a token with the role deploy may do with jobs, tasks, volumes and secrets.
//
// A token may change, run commands in, and set the secrets of only what it could have created itself.
// [Cluster.checkNoEscalation] checks that for one version of a job, and for all jobs that a program in that version can
// gain control of. The rest of the package finds the versions to check, or decides to which project a name
// belongs.
//
// The package is pure: the caller describes the cluster.
package rights

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Cluster describes the jobs, volumes and secrets that exist when a request is authorized.
type Cluster struct {
	Jobs     []Job
	Volumes  map[string]Volume // the named volumes
	Secrets  map[string]string // by secret: the project recorded with it, or ""
	Projects []string          // projects known besides those of Jobs, as from tokens
	Isolated bool              // the networks of jobs are enforced
	OwnPorts []int             // ports on which agents listen, or on which commands look for one
	History  []*api.Job        // for CheckStore: the versions of the job in its project that a rollback can restore
}

// Job is a job with all versions in which its tasks may run.
type Job struct {
	// Versions has the current version first, and then those in which tasks still run or to which the job may roll
	// back.
	Versions          []*api.Job
	Created           int64 // in Unix milliseconds; the oldest job gets a contested DNS name
	HasUnknownVersion bool  // a task may run in a version that Versions lacks
	Runs              bool  // the job wants tasks
	Gone              bool  // it was removed or recreated, and some of its tasks have not exited yet
}

// Volume is a named volume as engines have it.
type Volume struct {
	Project     string       // the project recorded with the volume, or ""
	Foreign     bool         // orch did not create it, so it may have data of other programs
	Definitions []api.Volume // the driver and the options that it has on each engine
}

// CheckStore returns a Forbidden error unless the token may create or update a job with the given spec.
func (c *Cluster) CheckStore(token api.Token, next api.Job) error {
	if old := c.job(next.Name); old != nil {
		return c.checkUpdate(token, old, &next)
	}
	return c.checkCreate(token, &next)
}

// checkCreate returns a Forbidden error unless the token may create a job with the given spec.
func (c *Cluster) checkCreate(token api.Token, spec *api.Job) error {
	if err := token.MayHave(*spec); err != nil {
		return err
	}
	if err := c.checkJobName(token, spec.Name); err != nil {
		return err
	}

	// A sidecar that waits for a job of this name would join the new job's network namespace.
	if spec.NameInProject() == spec.Name {
		joins := func(job *api.Job) bool { return job.NetworkOf() == spec.Name }
		if err := c.checkUnshared(token, "the network of job "+spec.Name, joins); err != nil {
			return err
		}
	}
	return c.checkSpec(token, nil, spec)
}

// checkUpdate returns a Forbidden error unless the token may update an existing job to the given spec.
func (c *Cluster) checkUpdate(token api.Token, job *Job, next *api.Job) error {
	current := job.current()
	if err := token.MayHave(*current); err != nil {
		return err
	}
	if err := token.MayHave(*next); err != nil {
		return err
	}
	if OnlyScales(*current, *next) {
		return nil
	}

	// A token may change only a job that it could have created itself.
	if err := c.checkNoEscalation(token, job.Versions...); err != nil {
		return withDeniedAction(err, "change job "+next.Name)
	}

	// When a running job joins an apart group, any member may have to leave its node.
	joinsGroup := next.Apart != "" && next.Apart != current.Apart
	for _, other := range c.currentSpecs() {
		if joinsGroup && other.Apart == next.Apart && other.Project() == next.Project() {
			if err := token.MayUse(*other); err != nil {
				return withDeniedAction(err, "join the apart group of job "+other.Name+", which could move that job")
			}
		}
	}
	return c.checkSpec(token, current, next)
}

// checkSpec returns a Forbidden error unless the token may use everything that the next spec asks for. The current spec
// is nil for a new job.
func (c *Cluster) checkSpec(token api.Token, current, next *api.Job) error {
	if err := c.checkSharedResources(token, next); err != nil {
		return err
	}
	if err := c.checkNoEscalation(token, next); err != nil {
		return err
	}
	if err := c.checkDNSNames(token, current, next); err != nil {
		return err
	}
	if err := c.checkDomains(token, next); err != nil {
		return err
	}
	if err := c.checkPorts(token, current, next); err != nil {
		return err
	}
	return checkPriority(token, current, next)
}

// checkPriority returns a Forbidden error if the write raises the job's priority above 0, which would let it preempt tasks of other
// projects. A priority that an admin has already set may be kept. The current spec is nil for a new job.
func checkPriority(token api.Token, current, next *api.Job) error {
	limit := 0
	if current != nil {
		limit = max(0, current.Priority)
	}
	if next.Priority <= limit {
		return nil
	}
	return api.Errorf(api.Forbidden, "token %s is not allowed to raise the priority of job %s above %d", token.Name, next.Name, limit).
		WithHint("ask an admin to set the priority; later deploys with this token can keep it")
}

// OnlyScales reports whether two specs differ at most in their scale. Secret versions and the origin label, which orch sets
// itself, are ignored.
func OnlyScales(old, next api.Job) bool {
	differences := normalize(old).Differs(normalize(next))
	return len(differences) == 0
}

// normalize returns the job's spec without the replica count, autoscaling, the secret versions and the origin label.
func normalize(job api.Job) api.Job {
	spec := job.Spec() // fills in defaults, and clears the fields that the cluster sets
	spec.Replicas = 0
	spec.Autoscale = api.Autoscale{}
	for i := range spec.Secrets {
		spec.Secrets[i].Version = ""
	}

	labels := map[string]string{}
	for key, value := range spec.Labels {
		if key != api.LabelOrigin {
			labels[key] = value
		}
	}
	spec.Labels = labels
	return spec
}

// CheckExec returns a Forbidden error unless the token may run a command in a task of the job. The task argument lists the job versions
// that this task may be running.
func (c *Cluster) CheckExec(token api.Token, job api.Job, task Job) error {
	if err := token.MayHave(job); err != nil {
		return err
	}
	if task.HasUnknownVersion {
		return unknownVersionError(token, job.Name)
	}
	return withDeniedAction(c.checkNoEscalation(token, task.Versions...), "run a command in this task")
}

// CheckStart returns a Forbidden error if new tasks of an existing job would take a port that another project has come to use since the
// job was stored. A stopped job keeps its names.
func (c *Cluster) CheckStart(token api.Token, spec *api.Job) error {
	job := c.job(spec.Name)
	for _, claim := range portClaimsOf(spec) {
		// A running job already has the ports that are open on all nodes.
		if claim.Ingress() && job != nil && job.Runs {
			continue
		}
		claim.isStored = true
		if err := c.checkPortClaim(token, claim); err != nil {
			return err
		}
	}
	return nil
}

// CheckMove returns a Forbidden error unless the token may move all of the named jobs and volumes.
func (c *Cluster) CheckMove(token api.Token, jobs, volumes []string) error {
	for _, spec := range c.currentSpecs() {
		if !slices.Contains(jobs, spec.Name) {
			continue
		}
		if err := cmp.Or(token.MayHave(*spec), token.MayUse(*spec), c.checkHostExposure(token, spec)); err != nil {
			return prefixed(err, "the move would include job "+spec.Name+": ")
		}
	}

	for _, name := range volumes {
		// A move can leave the data behind, so read access to another project's volume is not enough.
		project := c.Volumes[name].Project
		if project != "" && !slices.Contains(token.Projects, project) && !c.usedBy(token, writerOf(name)) {
			return withDeniedAction(token.NotNamed("volume "+name), "move this task")
		}
	}
	return nil
}

// CheckSetSecret returns a Forbidden error unless the token may change a secret's value. The value influences the jobs that use it, so the
// token must also be permitted to create those jobs.
func (c *Cluster) CheckSetSecret(token api.Token, name string) error {
	if err := c.CheckSecretOwner(token, name); err != nil {
		return err
	}
	var consumers []*api.Job
	for _, version := range c.versions() {
		if version.UsesSecret(name) {
			consumers = append(consumers, version)
		}
	}
	return withDeniedAction(c.checkNoEscalation(token, consumers...), "set secret "+name)
}

// checkNoEscalation keeps a token from gaining privileges through other jobs. A job can take control of another through a
// shared volume or network namespace. It returns a Forbidden error if the given jobs, or any job reachable in this way,
// have more privileges than the token.
func (c *Cluster) checkNoEscalation(token api.Token, versions ...*api.Job) error {
	// For each version found so far, paths describes how it was reached, for the error message.
	paths := map[*api.Job]string{}
	for _, version := range versions {
		paths[version] = ""
	}

	// Search breadth first.
	queue := slices.Clone(versions)
	for len(queue) > 0 {
		version := queue[0]
		queue = queue[1:]
		if err := c.checkPrivileges(token, version, paths[version]); err != nil {
			return err
		}

		for other, link := range c.controllableFrom(version) {
			if _, found := paths[other]; !found {
				queue = append(queue, other)
				paths[other] = paths[version] + link + "; "
			}
		}
	}
	return nil
}

// checkPrivileges returns a Forbidden error if a version of a job may have more privileges than the token allows.
// howReached explains in that error how the token would gain control of the job.
func (c *Cluster) checkPrivileges(token api.Token, version *api.Job, howReached string) error {
	if err := token.MayUse(*version); err != nil {
		return prefixed(err, howReached)
	}
	if err := c.checkHostExposure(token, version); err != nil {
		return prefixed(err, howReached)
	}

	for _, job := range c.Jobs {
		if job.Gone || !job.HasUnknownVersion {
			continue
		}
		other := job.current()
		_, writable := mountsAnonymous(version, other)
		if writable || version.NetworkOf() == other.Name {
			return unknownVersionError(token, other.Name)
		}
	}
	return nil
}

// controllableFrom yields the jobs that code in the given job could take over directly, through a shared network namespace
// or volume. Each version of such a job comes with a description of the link, for error messages.
func (c *Cluster) controllableFrom(version *api.Job) iter.Seq2[*api.Job, string] {
	return func(yield func(*api.Job, string) bool) {
		writable := c.writableVolumes(version)
		for _, other := range c.versions() {
			link := describeControl(version, other, writable)
			if link == "" {
				continue
			}
			if !yield(other, link) {
				return
			}
		}
	}
}

// writableVolumes returns the names of the volumes that the job version can write to.
func (c *Cluster) writableVolumes(version *api.Job) []string {
	var names []string
	for _, mount := range version.Volumes {
		if mount.Named() && !mount.ReadOnly {
			names = append(names, c.volumeNamesOf(mount)...)
		}
	}
	return names
}

// describeControl describes how a job with the given writable volumes could take control of the other job, or returns "".
func describeControl(job, other *api.Job, writableVolumes []string) string {
	if other.Name == job.NetworkOf() || other.NetworkOf() == job.Name {
		return fmt.Sprintf("job %s shares its network with %s", job.Name, other.Name)
	}
	for _, volume := range writableVolumes {
		if reads(other, volume) {
			return fmt.Sprintf("job %s writes to volume %s, which %s mounts", job.Name, volume, other.Name)
		}
	}

	if _, writable := mountsAnonymous(job, other); writable {
		return fmt.Sprintf("job %s writes to the anonymous volumes of %s", job.Name, other.Name)
	}
	if mounts, _ := mountsAnonymous(other, job); mounts {
		return fmt.Sprintf("job %s writes to its anonymous volumes, which %s mounts", job.Name, other.Name)
	}
	return ""
}

// mountsAnonymous reports whether the job mounts the owner's anonymous volumes, and whether it can write to them. Any job may have such
// volumes, because its image can declare them.
func mountsAnonymous(job, owner *api.Job) (mounts, writable bool) {
	if job.Project() != owner.Project() {
		return false, false // nodes ignore the labels across projects
	}

	sources := job.VolumesFrom()
	writable = job.Labels[api.LabelPreStartOf] == owner.Name || slices.Contains(sources, api.VolumeSource{Job: owner.Name})
	return writable || slices.Contains(sources, api.VolumeSource{Job: owner.Name, ReadOnly: true}), writable
}

// job returns the job of that name, or nil.
func (c *Cluster) job(name string) *Job {
	for i, job := range c.Jobs {
		if !job.Gone && job.current().Name == name {
			return &c.Jobs[i]
		}
	}
	return nil
}

// current returns the job's current version.
func (j Job) current() *api.Job { return j.Versions[0] }

// currentSpecs returns the current version of each job that is not gone.
func (c *Cluster) currentSpecs() []*api.Job {
	var specs []*api.Job
	for _, job := range c.Jobs {
		if !job.Gone {
			specs = append(specs, job.current())
		}
	}
	return specs
}

// versions yields all versions of all jobs.
func (c *Cluster) versions() iter.Seq2[*Job, *api.Job] {
	return func(yield func(*Job, *api.Job) bool) {
		for i := range c.Jobs {
			for _, version := range c.Jobs[i].Versions {
				if !yield(&c.Jobs[i], version) {
					return
				}
			}
		}
	}
}

func unknownVersionError(token api.Token, job string) error {
	return api.Errorf(api.Forbidden,
		"a task runs an older version of job %s, which this node cannot check against the permissions of token %s", job, token.Name).
		WithHint("wait until the task is replaced, or connect to another node")
}

// withDeniedAction prefixes the error with "the token cannot ACTION: ". It returns nil if the error is nil.
func withDeniedAction(err error, action string) error {
	return prefixed(err, "the token cannot "+action+": ")
}

// prefixed returns a copy of an *api.Error with the prefix added to its detail. Other errors and nil are returned unchanged.
func prefixed(err error, prefix string) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return err
	}
	longer := *e
	longer.Detail = prefix + e.Detail
	return &longer
}
