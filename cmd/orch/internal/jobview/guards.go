package jobview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// WarnOfOpenDomains says on stderr how clients may get to domains of the jobs that are not meant for them. If the request fails, it
// prints nothing.
func WarnOfOpenDomains(ctx context.Context, env *cli.Env, c cli.Client, jobs ...api.Job) {
	names := domainNames(jobs)
	server, err := cli.As[api.DomainServer](c)
	if err != nil || len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, _ := server.Domains(ctx) // the write has succeeded, and orch domain ls has the warnings too
	for _, d := range all {
		if !slices.Contains(names, d.Name) {
			continue
		}
		for _, warning := range d.Warnings {
			fmt.Fprintf(env.Stderr, "warning: %s\n", output.Clean(warning))
		}
	}
}

// WarnOfLostGuards says on stderr which domains of the jobs, as they were before a write, are now served without a guard that they had.
// It asks the node, since a domain can move to another job, or have the guards of one. If the request fails, it prints nothing.
func WarnOfLostGuards(ctx context.Context, env *cli.Env, c cli.Client, before ...api.Job) {
	var had, served, concerned []api.Domain
	for _, j := range before {
		had = append(had, j.Domains...)
	}
	server, err := cli.As[api.DomainServer](c)
	if err != nil || !slices.ContainsFunc(had, api.Domain.Guarded) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, _ := server.Domains(ctx) // an error must not fail a write that has succeeded
	for _, site := range all {
		for _, r := range site.Routes {
			served = append(served, r.Domain)
			isOwn := slices.ContainsFunc(before, func(j api.Job) bool { return j.Name == r.Job })
			mayHaveInherited := r.Domain.Allow != api.AllowAll
			if isOwn || mayHaveInherited {
				concerned = append(concerned, r.Domain)
			}
		}
	}
	var lines []string
	for _, d := range slices.Concat(had, concerned) {
		was, _ := api.MatchDomain(had, d.Name, d.Path)
		now, ok := api.MatchDomain(served, d.Name, d.Path)
		if lost := lostGuards(was, now); ok && len(lost) > 0 {
			lines = append(lines, d.Name+d.Path+" is no longer guarded by "+strings.Join(lost, " and "))
		}
	}
	slices.Sort(lines)
	for _, line := range slices.Compact(lines) {
		fmt.Fprintf(env.Stderr, "warning: %s\n", output.Clean(line))
	}
}

// lostGuards returns the options of the kinds of guard that was has and now lacks.
func lostGuards(was, now api.Domain) (options []string) {
	limits := func(d api.Domain) bool { return api.Domain{Allow: d.Allow}.Guarded() }
	if limits(was) && !limits(now) {
		options = append(options, "allow="+strings.Join(was.Allow.Items(), ",allow="))
	}
	if was.Auth != "" && now.Auth == "" {
		options = append(options, "auth="+was.Auth)
	}
	if was.ForwardAuth != "" && now.ForwardAuth == "" {
		options = append(options, "forward-auth="+was.ForwardAuth)
	}
	return options
}

func domainNames(jobs []api.Job) (names []string) {
	for _, j := range jobs {
		for _, d := range j.Spec().Domains {
			names = append(names, d.Name)
		}
	}
	return names
}

// WarnOfLostLogins warns of each domain whose login service is one of the given jobs, as they were before a write, and is now stopped or
// removed. If the request fails, it prints nothing.
func WarnOfLostLogins(ctx context.Context, env *cli.Env, c cli.Client, before ...api.Job) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return
	}

	active := map[string]bool{}
	all = slices.DeleteFunc(all, func(j api.Job) bool { return j.Status != nil && j.Status.State == api.JobStopped })
	for _, j := range all {
		active[j.Name] = true
	}
	served := jobspec.LoginUses(all) // another job may have taken over the name of the service
	ended := slices.DeleteFunc(slices.Clone(before), func(j api.Job) bool { return active[j.Name] })

	for _, use := range jobspec.LoginUses(slices.Concat(all, ended)) {
		isServed := slices.ContainsFunc(served, func(o jobspec.LoginUse) bool { return o.Job == use.Job && o.Domain == use.Domain })
		if active[use.Job] && !isServed {
			fmt.Fprintf(env.Stderr, "warning: %s now rejects all requests, because %s is its login service\n",
				output.Clean(use.Domain.Name+use.Domain.Path), use.Login)
		}
	}
}
