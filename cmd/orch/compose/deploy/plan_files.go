package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A projectFiles reads the Compose files and builds a plan from them.
type projectFiles struct {
	plan   *plan
	opts   *Options
	site   *site
	engine engine
	notes  noteStore
	report output.Reporter

	source  compose.Source
	project *compose.Project // nil until the files are read
}

// readToDeploy loads the Compose files, builds the plan, and prints any warnings and errors about the files. The
// policyOrService argument is the word after --pull, which may be a pull policy or a service name. A non-empty usageHint is
// shown if loading fails.
func (pf *projectFiles) readToDeploy(ctx context.Context, policyOrService, usageHint string) error {
	if err := pf.load(ctx, policyOrService); err != nil {
		return &exit.UsageError{Text: "cannot deploy: " + err.Error(), Hint: cmp.Or(usageHint, "nothing was changed")}
	}
	if err := pf.reportFileProblems("deployed"); err != nil {
		return err
	}

	if len(pf.plan.Services) == 0 {
		return &exit.UsageError{
			Text: pf.plan.Project + " has no services to run",
			Hint: "to enable the services of a profile, use --profile",
		}
	}
	return pf.overrideCanaries()
}

// readFor loads the Compose files for an operation that starts no services, such as a build. The verb names the operation in error
// messages. Findings are ignored unless they concern one of the given service keys, such as "image".
func (pf *projectFiles) readFor(ctx context.Context, verb string, keys []string) error {
	if err := pf.load(ctx, ""); err != nil {
		return exit.Usagef("cannot %s: %s", verb, err)
	}

	pf.plan.Findings = filter(pf.plan.Findings, func(finding compose.Finding) bool { return concernsAny(finding, keys) })
	return pf.reportFileProblems("used")
}

// concernsAny reports whether the finding's dotted path, such as "services.web.build.args", includes one of the keys.
func concernsAny(finding compose.Finding, keys []string) bool {
	for _, key := range keys {
		if strings.Contains(finding.Key+".", "."+key+".") {
			return true
		}
	}
	return false
}

// load reads the Compose project, applies the options that override its files, and builds the plan.
func (pf *projectFiles) load(ctx context.Context, policyOrService string) (err error) {
	if _, err := compose.ParseNodeDir(pf.source.NodeDir); err != nil {
		return fmt.Errorf("--node-directory: %w", err)
	}

	pf.source.MustBuild = pf.source.MustBuild || pf.opts.Build.Force
	pf.project, err = compose.Load(ctx, pf.source)
	if err != nil {
		return err
	}

	// In "--pull never", the word is a pull policy unless the project has a service with that name.
	if policyOrService != "" && !slices.Contains(pf.project.ServiceNames(), policyOrService) {
		pf.opts.Pull = PullPolicy(policyOrService)
		pf.plan.requestedServices = without(pf.plan.requestedServices, policyOrService)
	}

	for _, name := range slices.Sorted(maps.Keys(pf.opts.Scale)) {
		if err := pf.project.Scale(name, pf.opts.Scale[name]); err != nil {
			return fmt.Errorf("--scale: %w", err)
		}
	}

	pf.findPrebuilt(ctx)
	if pf.opts.NoRestart {
		pf.project.RestartOnlyAsWritten()
	}
	return pf.makePlan()
}

// overrideCanaries applies [Options.Canary] to the services of the plan.
func (pf *projectFiles) overrideCanaries() error {
	if pf.opts.Canary == nil {
		return nil
	}
	tasks := *pf.opts.Canary
	if tasks < 0 || tasks > api.MaxReplicas {
		return exit.Usagef("invalid --canary %d: expected a number of tasks", tasks)
	}

	for i := range pf.plan.Services {
		pf.plan.Services[i].Job.Update.Canary = tasks
	}
	return nil
}

// makePlan builds the plan for the selected services from the Compose files alone, without consulting the cluster.
func (pf *projectFiles) makePlan() error { return pf.makePlanFor(compose.Deployed{}) }

// makePlanFor builds the plan from the Compose files, taking the project's deployed state into account. If the user named services, the
// plan is limited to those services and, unless --no-deps is set, their dependencies.
func (pf *projectFiles) makePlanFor(deployed compose.Deployed) error {
	pf.plan.Plan = compose.MakeFor(pf.project, deployed)
	pf.plan.dir = pf.project.WorkingDir
	pf.plan.SetBuildArgs(pf.opts.Build.Args, pf.project.Environment)
	if len(pf.plan.requestedServices) == 0 {
		return nil
	}

	pf.plan.allServices = slices.Clone(pf.plan.Services)
	selectServices := pf.plan.Select
	if pf.opts.NoDeps {
		selectServices = pf.plan.SelectOnly
	}

	if err := selectServices(pf.plan.requestedServices); err != nil {
		return err
	}

	return pf.checkScaledServices()
}

// checkScaledServices fails if --scale names a service that is not part of the plan.
func (pf *projectFiles) checkScaledServices() error {
	for _, name := range slices.Sorted(maps.Keys(pf.opts.Scale)) {
		if !pf.plan.Has(compose.JobName(pf.plan.Project, name)) {
			return fmt.Errorf("--scale: %s is not part of this deploy; add it to the list of services", name)
		}
	}
	return nil
}

// reportFileProblems prints the warnings and errors about the Compose files, and fails if there are errors. The action, such as "deployed",
// completes the message "PROJECT cannot be ...".
func (pf *projectFiles) reportFileProblems(action string) error {
	for _, text := range pf.project.Warnings {
		pf.report.Warnf("%s", text)
	}
	return pf.reportFindings(action)
}

// reportFindings prints the warnings and errors found while building the plan, and fails if there are errors. The action, such as
// "deployed", completes the message "PROJECT cannot be ...".
func (pf *projectFiles) reportFindings(action string) error {
	for _, f := range pf.plan.Warnings() {
		pf.report.Warnf("%s", f)
	}
	for _, f := range pf.plan.Refused() {
		pf.report.Errorf("%s", f)
	}
	if count := len(pf.plan.Refused()); count > 0 {
		return &exit.UsageError{
			Text: fmt.Sprintf("%s cannot be %s: %s", pf.plan.Project, action, output.Count(count, "error")),
			Hint: "nothing was changed",
		}
	}
	return nil
}
