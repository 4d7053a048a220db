package compose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// editsByJob has the edited files of each job, by its name.
type editsByJob = map[string][]deploy.Edit

// readEdits compares the copies that these jobs have with the local files.
func (s *session) readEdits(cmd *cobra.Command, p *project, jobs []api.Job) (edits editsByJob, err error) {
	if p.file == nil {
		return nil, nil
	}
	err = cli.WithClient(s.env, cmd, func(ctx context.Context, c console.Client) error {
		edits, err = deploy.Edits(ctx, c, p.file, jobs)
		return err
	})
	return edits, err
}

// reportEdits names the edited files of a job that is about to restart, and reports whether the job gets any of them.
func (p *project) reportEdits(sc *script, job api.Job, edits []deploy.Edit) bool {
	service := p.serviceOf(job)
	if _, isDeclared := p.declared()[service]; isDeclared && !isStep(job) {
		if paths := p.file.UnmatchedCopies(job, service); len(paths) > 0 {
			sc.report().Warnf("%s keeps copies whose mounts have changed in the Compose file: %s. To apply, run: orch compose up -d %[1]s",
				service, strings.Join(paths, ", "))
		}
	}
	for _, edit := range edits {
		if edit.Unread != nil {
			sc.report().Warnf("%s keeps its copy of %s: %v", service, edit.Name(), edit.Unread)
		}
	}

	if foreign := fileNames(edits, func(e deploy.Edit) bool { return e.IsForeign && e.Unread == nil }); foreign != "" {
		why := "used another computer, directory or path"
		if edits[0].IsUntraced {
			why = "did not record its computer and directory"
		}
		sc.report().Warnf("not sent to %s, although different here: %s. The last deploy %s. "+
			"To deploy from here, run: orch compose up -d %[1]s", service, foreign, why)
	}

	sendable := fileNames(edits, deploy.Edit.IsSendable)
	switch {
	case sendable == "":
		return false
	case job.Update.Canary > 0:
		sc.report().Warnf("not sent to %s, which is paused at the canary: %s. To continue: orch promote -p %s", service, sendable, p.name)
		return false
	}
	if deploy.FollowsTag(job) && (job.Status == nil || job.Status.Running == 0) { // there is no running image to compare the tag with
		sc.report().Warnf("%s will use the image currently tagged %s, because no digest was recorded", service, job.Image)
	}
	sc.report().Notef("Sending edited files to %s, which gets new containers: %s", service, sendable)
	return true
}

// fileNames lists the names of the edited files that match.
func fileNames(edits []deploy.Edit, match func(deploy.Edit) bool) string {
	return strings.Join(output.Texts(filter(edits, match), deploy.Edit.Name), ", ")
}

// editedServices reports the edits of these jobs, and returns the services that get any. It fails if one would also get another image.
func (p *project) editedServices(sc *script, jobs []api.Job, edits editsByJob) (services []string, _ error) {
	for _, job := range jobs {
		if !p.reportEdits(sc, job, edits[job.Name]) {
			continue
		}

		service := p.serviceOf(job)
		if edits[job.Name][0].ChangesImage {
			err := fmt.Errorf("cannot send %s to %s (nothing was changed): its new containers would get another image, "+
				"because the tag %s has moved", fileNames(edits[job.Name], deploy.Edit.IsSendable), service, job.Image)
			hint := "to deploy the files and the image, run: orch compose up -d " + service
			return nil, &exit.Fault{Err: err, Code: exit.Error, Hint: hint}
		}
		services = append(services, service)
	}
	return services, nil
}

// restartWithEdits is like restart, but the jobs that have edited files are deployed as one release instead.
func (p *project) restartWithEdits(sc *script, command restartStep, jobs []api.Job, named []string, edits editsByJob) error {
	edited, err := p.editedServices(sc, jobs, edits)
	if err != nil {
		return err
	}
	if len(edited) == 0 {
		p.restart(sc, command, jobs, named)
		return nil
	}
	if command.stopTimeout.given {
		sc.report().Warnf("-t does not apply to services with edited files, which use their stop_grace_period")
	}

	hasEdits := func(service string) bool { return slices.Contains(edited, service) }
	var before, released, after []api.Job
	for _, job := range jobs {
		service := p.serviceOf(job)
		isEdited := hasEdits(service)
		waitsForEdited := slices.ContainsFunc(p.withDependencies([]string{service}), hasEdits)

		switch {
		case isStep(job):
		case isEdited && job.Schedule != "" && slices.Contains(named, service): // a release starts no run
			released, after = append(released, job), append(after, job)
		case isEdited, waitsForEdited && needsStart(job) && job.Type != api.BatchJob:
			// A stopped service without edits starts within the release, because an edited service may depend on it.
			released = append(released, job)
		case waitsForEdited:
			after = append(after, job)
		default:
			before = append(before, job)
		}
	}

	p.restart(sc, command, before, named)
	sc.add(editsStep{project: p.file, services: edited, timeout: command.timeout}, namesOf(released))
	p.restart(sc, command, after, named)
	return nil
}

// An editsStep releases jobs with their edited files. No other command of orch does that.
type editsStep struct {
	project  *compose.Project
	services []string // those with edited files
	jobs     []string
	timeout  seconds
}

func (s editsStep) on(jobs []string) step {
	s.jobs = jobs
	return s
}

func (s editsStep) run(ctx context.Context, in invocation) error {
	return in.deployer().SendEdits(ctx, s.project, s.jobs, deploy.Options{Timeout: s.timeout.or(deploy.DefaultTimeout)})
}

func (s editsStep) commandLine() line {
	return line{"compose", "restart", "--no-deps"}.with(s.services...)
}
