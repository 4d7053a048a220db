package warnings

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

func (w Write) otherProject() []api.Warning {
	if w.Old == nil || w.Next.Removed || w.Old.Spec.Project() == w.Next.Spec.Project() {
		return nil
	}

	name := w.Next.Spec.Name
	detail := NotInProject(name, cmp.Or(w.Next.Spec.Project(), api.DefaultProject)) +
		": this write replaces the job of project " + cmp.Or(w.Old.Spec.Project(), api.DefaultProject)
	return one(api.WarnProjectChanged, name, detail, "to keep a job in its project, send its label "+api.LabelProject)
}

// NotInProject says that the name of a project's job is taken by another project's job.
func NotInProject(job, project string) string {
	return fmt.Sprintf("job %s already exists and does not belong to project %s", job, project)
}

func (w Write) otherOrigin() []api.Warning {
	next := &w.Next.Spec
	origin := next.Labels[api.LabelOrigin]
	if origin == "" || origin == w.oldSpec().Labels[api.LabelOrigin] {
		return nil
	}

	other := OtherOrigin(origin, distinctSpecs(w.World().Index.Find(index.ByProject, next.Project())))
	if other == "" {
		return nil
	}
	project := cmp.Or(next.Project(), api.DefaultProject)
	return one(api.WarnOtherOrigin, project, DeployedElsewhere(project, other, origin), "if the projects are unrelated, rename this one")
}

// OtherOrigin returns where the stored jobs of a project were deployed from. It returns "" if none records that, or one has this origin.
func OtherOrigin(origin string, jobs []api.Job) (other string) {
	for _, job := range jobs {
		label := job.Labels[api.LabelOrigin]
		if label == origin {
			return ""
		}
		other = cmp.Or(other, label)
	}
	return other
}

// DeployedElsewhere describes a result of [OtherOrigin].
func DeployedElsewhere(project, other, origin string) string {
	return fmt.Sprintf("project %s already exists: it was deployed from %s, not from %s", project, other, origin)
}

// lockedProject warns while a deploy holds the project's lock. A write does not name its deploy, so the holder gets the warning too.
func (w Write) lockedProject() []api.Warning {
	project := w.Next.Spec.Labels[api.LabelProject]
	if project == "" {
		return nil
	}

	view := w.World()
	lock := view.Index.ProjectLocks[project]
	if !lock.Held(view.Now) {
		return nil
	}
	detail := fmt.Sprintf("%s is deploying project %s; if this write is not part of that deploy, either may undo the other",
		cmp.Or(lock.Deployer, "an unknown user"), project)
	return one(api.WarnProjectLocked, project, detail, "check the job after the deploy: orch history "+w.Next.Spec.Name)
}

func (w Write) repeatedWork() []api.Warning {
	if w.Old == nil || w.Sent == nil || w.Next.Incarnation() == w.Old.Incarnation() || !w.Old.Lifecycle().HasOneRun() {
		return nil
	}

	old := w.Old.Spec
	old.Status = status.OfJob(w.World(), w.Old)
	detail := StartsOver(old, w.Next.Spec)
	if detail == "" {
		return nil
	}
	return one(api.WarnWorkRepeated, old.Name, detail, "a change of resources, placement, labels or retries keeps the progress")
}

// StartsOver describes the tasks that a batch job repeats if next replaces it, or returns "" if there are none. Old needs its status.
func StartsOver(old, next api.Job) string {
	if !record.LifecycleOf(&old).HasOneRun() || next.Schedule != "" || old.Status == nil {
		return ""
	}
	begun := old.Status.Running + old.Status.Complete
	if begun == 0 || old.SameWork(next) {
		return ""
	}

	return fmt.Sprintf("this update restarts batch job %s from the beginning, repeating %s (%d complete, %d running)",
		old.Name, countTasks(begun), old.Status.Complete, old.Status.Running)
}

func countTasks(n int) string {
	if n == 1 {
		return "1 task"
	}
	return fmt.Sprintf("%d tasks", n)
}

func (w Write) missingSecrets() (warnings []api.Warning) {
	for _, file := range w.Next.Spec.Secrets {
		isDeployed := file.Version != "" // it exists, or a deploy is about to send it
		if isDeployed || w.oldSpec().UsesSecret(file.Secret) || w.World().Index.Secret(file.Secret) != nil {
			continue
		}

		detail := fmt.Sprintf("the secret %q does not exist", file.Secret)
		hint := reason.New(reason.TryCreateSecret, file.Secret).String()
		warnings = append(warnings, one(api.WarnSecretMissing, file.Secret, detail, hint)...)
	}
	return warnings
}

// HintHidden is the advice for a job with [HiddenValues].
const HintHidden = "fill in the value, or save the job again with a token that may change it"

// HiddenValues returns the names of the variables and volume options whose value is [api.Hidden]. Such a job was read with a token that
// may not see them.
func HiddenValues(job api.Job) (names []string) {
	values := []map[string]string{job.Env}
	for _, hook := range slices.Concat(job.PostStart, job.PreStop) {
		values = append(values, hook.Env)
	}
	for _, volume := range job.Volumes {
		values = append(values, volume.Options)
	}

	for _, byName := range values {
		for name, value := range byName {
			if value == api.Hidden {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// placeholders warns if the write stores the placeholder for a hidden value as the value itself.
func (w Write) placeholders() (warnings []api.Warning) {
	before := HiddenValues(*w.oldSpec())
	for _, name := range HiddenValues(w.Next.Spec) {
		if _, wasSo := slices.BinarySearch(before, name); !wasSo {
			detail := fmt.Sprintf("the value of %s becomes the placeholder %s", name, api.Hidden)
			warnings = append(warnings, one(api.WarnHiddenValue, name, detail, HintHidden)...)
		}
	}
	return warnings
}

// skippedCanaries warns if an update asks for canaries, but leaves no task on the earlier version.
func (w Write) skippedCanaries() []api.Warning {
	if w.Old == nil || w.Sent == nil || w.Sent.Update.Canary == 0 || w.Next.Lifecycle().Batch {
		return nil
	}

	stable := &w.Old.Spec
	if w.Old.HasCanaries() {
		stable = w.Old.Previous
	}
	if w.Next.Spec.TemplateHash(0) == stable.TemplateHash(0) {
		return nil // no task gets a new version
	}

	name, canaries := w.Next.Spec.Name, w.Sent.Update.Canary
	tasks := len(slices.Collect(w.World().DesiredSlots(w.Next)))
	if why := WhyAllCanaries(canaries, tasks); why != "" && tasks > 0 {
		return one(api.WarnNoCanary, name, fmt.Sprintf("update.canary %d %s", canaries, why), "use fewer canaries or more replicas")
	}
	if !w.Next.HasCanaries() {
		return one(api.WarnNoCanary, name, fmt.Sprintf("job %s is updated without canaries: %s", name, WhyNoCanaries), "")
	}
	return nil
}

// WhyAllCanaries returns "" if that many canaries leave some of the tasks on the earlier version. Otherwise it returns the end of a
// sentence about the canaries.
func WhyAllCanaries(canaries, tasks int) string {
	if canaries < tasks {
		return ""
	}
	return "would replace every task: the job has only " + countTasks(tasks)
}

// WhyNoCanaries says why the cluster drops the canaries of an update.
const WhyNoCanaries = "it has no working tasks of an earlier version"
