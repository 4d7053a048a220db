package job

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// showReleases is orch history -p.
func showReleases(env *console.Env, cmd *cobra.Command, l *cli.ListFlags, project string) error {
	if err := cli.CheckList[api.ProjectRelease](l, env, cmd); err != nil {
		return err
	}

	return cli.ShowList(env, cmd, l, releasePrinter(env), "show the releases of "+project,
		func(ctx context.Context, c console.Client) (output.List[api.ProjectRelease], error) {
			all, err := deploy.Releases(ctx, c, project, api.ReleaseQuery{Check: !l.Watch}) // registries limit how often they are asked
			if err != nil {
				return output.List[api.ProjectRelease]{}, err
			}
			if len(all) == 0 && !l.Watch {
				env.Report().Notef("%s has no releases yet; the next deploy will record the running version", project)
			}
			return output.All(all)
		})
}

// noteReleases describes in byETag the release that has made each version of a job, as in "14 (shop:1.8 9f31c2e ci)". The history
// of a job does without that if the releases cannot be read.
func noteReleases(ctx context.Context, c console.Client, name string, byETag map[string]string) {
	job, err := c.Job(ctx, name)
	if err != nil || job.Project() == "" {
		return
	}
	all, _ := deploy.Releases(ctx, c, job.Project(), api.ReleaseQuery{})
	for _, r := range all { // the oldest comes last, and wins
		for _, s := range r.Services {
			if s.Service.Job == name {
				facts := strings.Fields(s.Service.Image + " " + r.Commit + " " + r.By)
				byETag[s.ETag] = fmt.Sprintf("%d (%s)", r.Number, strings.Join(facts, " "))
			}
		}
	}
}

func releasePrinter(env *console.Env) output.Printer[api.ProjectRelease] {
	number := func(r api.ProjectRelease) string { return strconv.Itoa(r.Number) }
	return output.Printer[api.ProjectRelease]{
		Name: number,
		Columns: []output.Column[api.ProjectRelease]{
			{Head: "RELEASE", Key: "number", Cell: number},
			{Head: "STATE", Key: "state", State: true, Cell: releaseStateText,
				Value: func(r api.ProjectRelease) string { return string(r.State) }},
			{Head: "WHEN", Key: "time", Minor: 1, Age: true,
				Cell:  func(r api.ProjectRelease) string { return output.Ago(env.Now(), r.Time) },
				Value: func(r api.ProjectRelease) string { return output.Timestamp(r.Time) }},
			{Head: "BY", Key: "by", Minor: 3, Cell: func(r api.ProjectRelease) string { return cmp.Or(r.By, "-") }},
			{Head: "COMMIT", Key: "commit", Minor: 2, Cell: func(r api.ProjectRelease) string { return cmp.Or(r.Commit, "-") }},
			{Head: "CHANGED", Key: "changed", Cell: releaseChangesText},
			{Head: "ACTIVE", Key: "active", Wide: true, Cell: activeText},
			{Head: "MISSING", Key: "missing", Wide: true, Cell: func(r api.ProjectRelease) string { return strings.Join(r.Missing, " ") }},
			{Head: "SUBJECT", Key: "subject", Cell: func(r api.ProjectRelease) string { return cmp.Or(r.Subject, "-") }},
		},
	}
}

func releaseStateText(r api.ProjectRelease) string {
	if len(r.Missing) > 0 && r.State.Good() {
		return string(r.State) + ", images gone"
	}
	return string(r.State)
}

// activeText lists the services that have the release r now.
func activeText(r api.ProjectRelease) string {
	active := slices.DeleteFunc(slices.Clone(r.Services), func(s api.ReleasedService) bool { return !s.Active })
	return cmp.Or(strings.Join(output.Texts(active, func(s api.ReleasedService) string { return s.Service.Name }), ", "), "-")
}

// releaseChangesText says what r has changed, such as "web, worker: shop:1.8; proxy: nginx.conf".
func releaseChangesText(r api.ProjectRelease) string {
	var parts, order []string
	if r.Found {
		parts = append(parts, "existing state")
	}
	switch {
	case r.BackTo == 0:
	case r.Repeat, r.BackTo == r.Number-1: // release 0.10.0 does not mark a repeat
		parts = append(parts, fmt.Sprintf("same as %d", r.BackTo))
	default:
		parts = append(parts, fmt.Sprintf("rollback to %d", r.BackTo))
	}
	names := map[string][]string{}
	for _, s := range r.Services {
		what := serviceChangesText(s)
		if s.ETag == "" && r.State != api.ReleaseDeploying {
			what = strings.TrimSpace(s.Service.Image + " (not deployed)")
		}
		if what != "" && names[what] == nil {
			order = append(order, what)
		}
		names[what] = append(names[what], s.Service.Name)
	}
	for _, what := range order {
		parts = append(parts, strings.Join(names[what], ", ")+": "+what)
	}
	return cmp.Or(strings.Join(parts, "; "), "-")
}

func serviceChangesText(s api.ReleasedService) string {
	isImage := func(field string) bool { return field == "image" || field == "digest" }
	words := output.Texts(slices.DeleteFunc(slices.Clone(s.Changed), isImage), path.Base)
	if s.Added || slices.ContainsFunc(s.Changed, isImage) {
		words = slices.Insert(words, 0, cmp.Or(s.Service.Image, "new"))
	}
	return strings.Join(words, " ")
}
