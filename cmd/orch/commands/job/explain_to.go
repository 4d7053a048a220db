package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime/util/taskname"
)

// A reach is the answer of orch explain --to.
type reach struct {
	From    string      `json:"from"`
	To      string      `json:"to"`
	Allowed bool        `json:"allowed"`
	Reason  string      `json:"reason"`
	Hint    string      `json:"hint,omitempty"`
	Denial  *api.Denial `json:"denial,omitempty"`
	Public  []string    `json:"public,omitempty"` // the ingress ports and domains of a service that is refused
}

// runTo says whether a job may connect to a service, and fails if it may not.
func (e *explainCommand) runTo(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || e.all || len(e.without) > 0 || e.to == "" {
		return exit.Usagef("--to requires one job and one service, without --all or --without; usage: %s JOB --to SERVICE", cmd.CommandPath())
	}
	name, err := cli.TaskOrJob(e.env, cmd, args[0])
	if err != nil {
		return err
	}
	job, _, _ := strings.Cut(name, ".")
	return cli.WithTimeout(e.env, cmd, func(ctx context.Context, c console.Client) error {
		r, err := readReach(ctx, c, job, e.to)
		if err != nil {
			return fmt.Errorf("cannot explain %s: %w", args[0], err)
		}
		if err := e.printReach(r); err != nil || r.Allowed {
			return err
		}
		return exit.Status(exit.Refused)
	})
}

func readReach(ctx context.Context, c console.Client, job, service string) (reach, error) {
	from, err := c.Job(ctx, job)
	if err != nil {
		return reach{}, err
	}
	list, err := c.Networks(ctx)
	if err != nil {
		return reach{}, err
	}
	services, err := c.Services(ctx)
	if err != nil {
		return reach{}, err
	}
	to, err := serviceMeant(list, services, from, service)
	name, prefix := service, ""
	if _, rest, ok := taskname.Cut(service); ok && api.CodeOf(err) == api.JobNotFound {
		name, prefix = rest, strings.TrimSuffix(service, rest)
		to, err = serviceMeant(list, services, from, name)
	}
	client := list.Jobs[from.Name]
	if api.CodeOf(err) == api.JobNotFound && list.Isolated && client.Internal && isOutside(services, name) {
		why := fmt.Sprintf("%s is not a service, and %s has no egress: all its networks (%s) are internal",
			service, from.Name, strings.Join(client.Networks, ", "))
		return reach{From: from.Name, To: service, Reason: why}, nil
	}
	if err != nil {
		return reach{}, err
	}
	r := judgeReach(list, from.Name, to.Job)
	if !r.Allowed {
		r.Public, err = publicEntries(ctx, c, to)
	} else if !resolves(list, from, to, name) {
		r.Hint = fmt.Sprintf("the name %s does not resolve from job %s: use %s", service, from.Name, prefix+to.FullName())
	}
	if at := slices.IndexFunc(to.Denials, func(d api.Denial) bool { return d.From == from.Name }); at >= 0 {
		r.Denial = &to.Denials[at]
	}
	return r, err
}

// isOutside reports whether name, by which no service was found, is an address or a host outside the cluster rather than a typo.
func isOutside(all []api.NamedService, name string) bool {
	_, project, _ := strings.Cut(name, ".")
	inside := func(s api.NamedService) bool {
		return cmp.Or(s.Project, api.DefaultProject) == project || s.Hostname == name
	}
	return strings.ContainsAny(name, ".:") && !slices.ContainsFunc(all, inside)
}

// resolves reports whether the job from can use name for the service to. A short name needs the same project or a shared network.
func resolves(list api.NetworkList, from api.Job, to api.NamedService, name string) bool {
	project := cmp.Or(to.Project, api.DefaultProject)
	if name == to.FullName() || strings.HasPrefix(name, project+"-") || strings.HasPrefix(name, project+"_") {
		return true
	}
	return project == cmp.Or(from.Project(), api.DefaultProject) || len(list.Jobs[from.Name].Shared(list.Jobs[to.Job])) > 0
}

// publicEntries returns the ingress ports and domains of s, which isolation does not close.
func publicEntries(ctx context.Context, c console.Client, s api.NamedService) ([]string, error) {
	job, err := c.Job(ctx, s.Job)
	if err != nil && api.CodeOf(err) != api.Forbidden { // a token need not be for the project of s
		return nil, err
	}
	ports := output.Texts(s.Ingress, func(p api.Port) string { return fmt.Sprintf("ingress port %d", p.Published) })
	domains := output.Texts(job.Domains, func(d api.Domain) string { return "domain " + d.Name + d.Path })
	return slices.Concat(ports, domains), nil
}

// serviceMeant returns the service that the job from means by name. As in its DNS, those that it may reach come first, and among them
// those of its own project.
func serviceMeant(list api.NetworkList, all []api.NamedService, from api.Job, name string) (api.NamedService, error) {
	foreign := func(s api.NamedService) bool { return s.Project != from.Project() }
	apart := func(s api.NamedService) bool { return !list.Jobs[from.Name].Reaches(list.Jobs[s.Job]) }
	foreignOrCut := func(s api.NamedService) bool { return foreign(s) || list.Isolated && apart(s) }
	for _, skip := range []func(api.NamedService) bool{foreignOrCut, apart, foreign} {
		s, err := api.FindService(slices.DeleteFunc(slices.Clone(all), skip), name)
		if api.CodeOf(err) != api.JobNotFound {
			return s, err
		}
	}
	return api.FindService(all, name)
}

// judgeReach says whether the job from may connect to the job to, and why.
func judgeReach(list api.NetworkList, from, to string) reach {
	client, server := list.Jobs[from], list.Jobs[to]
	r := reach{From: from, To: to}
	may := from + " may connect to " + to
	switch {
	case len(client.Networks) == 0:
		r.Reason = from + " has no network"
		return r
	case len(server.Networks) == 0:
		r.Reason = to + " has no network"
		return r
	case client.Host:
		r.Reason = may + ": the client uses the host network"
	case client.Reaches(server):
		r.Reason = may + ": both are on " + strings.Join(client.Shared(server), ", ")
	case !list.Isolated:
		r.Reason = may + ", but only because network isolation is off: they share no network"
	default:
		r.Reason = fmt.Sprintf("%s (%s) shares no network with %s (%s)",
			from, strings.Join(client.Networks, ", "), to, strings.Join(server.Networks, ", "))
		r.Hint = "add a shared network to both Compose services (external, across projects), or use --network with orch run or orch update"
	}
	r.Allowed = !list.Isolated || client.Reaches(server)
	return r
}

func (e *explainCommand) printReach(r reach) error {
	if e.format == "json" || e.format == "ndjson" {
		return output.PrintJSON(e.env.Stdout, r)
	}
	lines := []string{r.Reason}
	if r.Denial != nil {
		lines = append(lines, "refused: "+jobview.DenialText(*r.Denial, e.env.Now()))
	}
	if len(r.Public) > 0 {
		lines = append(lines, "still reachable by any job with egress: "+strings.Join(r.Public, ", "))
	}
	if r.Hint != "" {
		lines = append(lines, "hint: "+r.Hint)
	}
	return e.printLines(lines)
}

// isolationLines says what an isolated cluster keeps from the job of s, and from its clients.
func (e *explainCommand) isolationLines(s api.Explanation) (lines []string) {
	denials := s.Denials
	if s.Service != nil {
		denials = slices.Concat(denials, s.Service.Denials)
	}
	for _, d := range denials {
		lines = append(lines, "refused (no shared network): "+jobview.DenialText(d, e.env.Now()))
	}
	if len(s.Internal) > 0 {
		marked := output.Texts(s.Internal, func(n api.Network) string { return n.Name + " by job " + cmp.Or(n.InternalBy, s.Job.Name) })
		lines = append(lines, "no egress, since all its networks are marked as internal: "+strings.Join(marked, ", "))
	}
	return lines
}
