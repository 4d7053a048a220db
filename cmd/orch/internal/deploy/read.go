package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// read loads the Compose files, makes d.plan of them, and prints the warnings and errors about them. Each of args is a file, the name
// of a service, or the value of --pull.
func (d *command) read(ctx context.Context, args []string) error {
	if err := d.load(ctx, args); err != nil {
		hint := "nothing was changed"
		for _, word := range args { // for habits from docker compose, such as orch deploy up
			hint = cmp.Or(cli.DockerCommandHints[word], hint)
		}
		return &exit.UsageError{Text: "cannot deploy: " + err.Error(), Hint: hint}
	}
	if err := d.report("deployed"); err != nil {
		return err
	}
	if len(d.plan.Services) == 0 {
		return &exit.UsageError{Text: d.plan.Project + " has no services to run", Hint: "--profile adds those of a profile"}
	}
	return nil
}

// readFor is like read for a command that starts no service, and that verb names. Of the faults of services, only those below keys count.
func (d *command) readFor(ctx context.Context, verb string, keys ...string) error {
	if err := d.load(ctx, nil); err != nil {
		return exit.Usagef("cannot %s: %s", verb, err)
	}
	d.plan.Findings = slices.DeleteFunc(d.plan.Findings, func(f compose.Finding) bool {
		return !slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(f.Key+".", "."+key+".") })
	})
	return d.report("used")
}

// load sets d.project and d.plan.
func (d *command) load(ctx context.Context, args []string) (err error) {
	if _, err := compose.ParseNodeDir(d.source.NodeDir); err != nil {
		return fmt.Errorf("--node-directory: %w", err)
	}
	d.addArguments(args)
	d.project, err = compose.Load(ctx, d.source)
	if err != nil {
		return err
	}
	d.dir = d.project.WorkingDir
	if word := d.pull.detachedValue(args); word != "" && !isFile(word) && !slices.Contains(d.project.ServiceNames(), word) {
		d.pull.policy = pullPolicy(word)
		d.source.Services = slices.DeleteFunc(d.source.Services, func(name string) bool { return name == word })
	}
	for _, name := range slices.Sorted(maps.Keys(d.scales)) {
		if err := d.project.Scale(name, d.scales[name]); err != nil {
			return fmt.Errorf("--scale: %w", err)
		}
	}
	d.findPrebuilt(ctx)
	if d.noRestart {
		d.project.RestartOnlyAsWritten()
	}
	return d.makePlan()
}

// addArguments completes d.source with the files and services in args, and with the surroundings of the command.
func (d *command) addArguments(args []string) {
	for _, word := range args {
		if isFile(word) {
			d.source.Files = append(slices.Clip(d.source.Files), word)
		} else {
			d.source.Services = append(slices.Clip(d.source.Services), word)
		}
	}
	d.source.Environ = d.env.Environ()
	d.source.Stdin = d.env.Stdin
	d.source.Dir, _ = os.Getwd() // used only in error messages
}

// makePlan sets d.plan to those services of d.project that the command is about.
func (d *command) makePlan() error { return d.makePlanFor(compose.Deployed{}) }

// makePlanFor is makePlan with what the cluster knows about the project.
func (d *command) makePlanFor(deployed compose.Deployed) error {
	d.plan = compose.MakeFor(d.project, deployed)
	d.plan.SetBuildArgs(d.builds.args, d.project.Environment)
	if len(d.source.Services) == 0 {
		return nil
	}
	d.allServices = slices.Clone(d.plan.Services)
	selectServices := d.plan.Select
	if d.noDeps {
		selectServices = d.plan.SelectOnly
	}
	if err := selectServices(d.source.Services); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(d.scales)) {
		if !d.plan.Has(compose.JobName(d.plan.Project, name)) {
			return fmt.Errorf("--scale: %s is not among the services that are deployed: name it too", name)
		}
	}
	return nil
}

// report prints the warnings and errors about the files. If there are errors, it fails: the project cannot be what done says.
func (d *command) report(done string) error {
	for _, text := range d.project.Warnings {
		d.say("warning: %s", text)
	}
	return d.reportFindings(done)
}

// reportFindings is report for the findings of d.plan alone.
func (d *command) reportFindings(done string) error {
	for _, f := range d.plan.Warnings(enforcesSELinux()) {
		d.say("warning: %s", f)
	}
	for _, f := range d.plan.Refused() {
		d.say("error: %s", f)
	}
	if bad := len(d.plan.Refused()); bad > 0 {
		return &exit.UsageError{Text: fmt.Sprintf("%s cannot be %s: %s", d.plan.Project, done, output.Count(bad, "error")),
			Hint: "nothing was changed"}
	}
	return nil
}

// enforcesSELinux reports whether SELinux is enforcing on this machine, and so can deny containers access to their bind mounts.
func enforcesSELinux() bool {
	mode, err := os.ReadFile("/sys/fs/selinux/enforce")
	return err == nil && strings.TrimSpace(string(mode)) == "1"
}

// isFile reports whether an argument is meant as a Compose file, and not as a service.
func isFile(word string) bool {
	if info, err := os.Stat(word); err == nil && !info.IsDir() {
		return true
	}
	return word == "-" || strings.ContainsAny(word, `/\`) ||
		slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(word)))
}

// completeArguments has a shell offer the services that begin with what was typed or, if there are none, Compose files.
func (d *command) completeArguments(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	d.addArguments(args)
	offered := cli.CompleteServices(cmd.Context(), d.source, d.source.Services, typed)
	if len(offered) == 0 {
		return []cobra.Completion{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
	}
	return offered, cobra.ShellCompDirectiveNoFileComp
}
