package warnings

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
)

func (w Write) otherProject() []api.Warning {
	if w.Old == nil || w.Next.Removed || w.Old.Spec.Project() == w.Next.Spec.Project() {
		return nil
	}

	name := w.Next.Spec.Name
	detail := fmt.Sprintf("job %s belongs to project %s, not to project %s",
		name, cmp.Or(w.Old.Spec.Project(), api.DefaultProject), cmp.Or(w.Next.Spec.Project(), api.DefaultProject))
	hint := "to keep the job in its project, set its label " + api.LabelProject + " to " + cmp.Or(w.Old.Spec.Project(), api.DefaultProject)
	return one(api.WarnProjectChanged, name, detail, hint)
}

func (w Write) otherOrigin() []api.Warning {
	next := &w.Next.Spec
	origin, before := next.Labels[api.LabelOrigin], w.oldSpec().Labels[api.LabelOrigin]
	if w.Next.Removed || origin == before {
		return nil
	}

	project := cmp.Or(next.Project(), api.DefaultProject)
	if origin == "" {
		detail := fmt.Sprintf("job %s is a service of a Compose project, deployed from %s", next.Name, before)
		return one(api.WarnOtherOrigin, project, detail, "to change the service, keep its label "+api.LabelOrigin)
	}

	other := OtherOrigin(origin, distinctSpecs(w.World().Index.Find(index.ByProject, next.Project())))
	if other == "" {
		return nil
	}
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

	name, progress := w.Old.Spec.Name, status.OfJob(w.World(), w.Old)
	begun := progress.Running + progress.Complete
	if begun == 0 || w.Next.Spec.Schedule != "" || w.Old.Spec.SameWork(w.Next.Spec) {
		return nil
	}

	detail := fmt.Sprintf("this update restarts batch job %s from the beginning, repeating %s (%d complete, %d running)",
		name, countTasks(begun), progress.Complete, progress.Running)
	return one(api.WarnWorkRepeated, name, detail, "a change of resources, placement, labels or retries keeps the progress")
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
			detail := fmt.Sprintf("the value of %s is the placeholder %s", name, api.Hidden)
			const hint = "fill in the value, or save the job again with a token that may change it"
			warnings = append(warnings, one(api.WarnHiddenValue, name, detail, hint)...)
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
		return one(api.WarnNoCanary, name, "job "+name+" is updated without canaries: it has no working tasks of an earlier version", "")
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
