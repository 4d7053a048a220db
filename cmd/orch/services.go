package main

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func newServicesCommand(env *Env) *cobra.Command {
	var l listFlags
	cmd := &cobra.Command{
		Use:   "services [SERVICE...]",
		Short: "List services: their names and ports, and which tasks answer",
		Long: `List services: their names and ports, and which tasks answer.

Every job that is a service has a name in its project: the job shop-db of the project shop is
db there. Containers of that project connect to db:5432, and all others to db.shop:5432 or to
shop-db:5432. Each connection goes to a task that is ready, on whichever node.`,
		Example: `  orch services
  orch services db.shop
  orch services -f project=shop -o json`,
		RunE: func(cmd *cobra.Command, names []string) error {
			return show(env, cmd, &l, servicePrinter(), "list services", func(ctx context.Context, c client) (output.List[api.NamedService], error) {
				return readServices(ctx, c, names, func(s api.NamedService) bool {
					return matches(l.filters["project"], cmp.Or(s.Project, api.DefaultProject))
				})
			})
		},
	}
	return withList[api.NamedService](env, cmd, &l, filterKey{"project", nil})
}

// readServices lists the named services, or all if there are no names.
func readServices(ctx context.Context, c client, names []string, keep func(api.NamedService) bool) (output.List[api.NamedService], error) {
	if len(names) == 0 {
		return read(ctx, c, "/v1/services", keep)
	}
	var all output.List[api.NamedService]
	for _, name := range names {
		one, err := read(ctx, c, "/v1/services/"+url.PathEscape(name), keep)
		if err != nil || len(names) == 1 {
			return one, err
		}
		all.Items = append(all.Items, one.Items...)
	}
	return all, nil
}

// warnOfPorts warns of the ingress ports of these jobs that a node cannot open. Without an answer there is no warning.
func warnOfPorts(ctx context.Context, env *Env, c client, jobs ...api.Job) {
	if !slices.ContainsFunc(jobs, func(j api.Job) bool {
		return slices.ContainsFunc(j.Ports, func(p api.Port) bool { return p.Mode == api.PortIngress })
	}) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	all, _ := c.Services(ctx)
	for _, s := range all {
		if !slices.ContainsFunc(jobs, func(j api.Job) bool { return j.Name == s.Job }) {
			continue
		}
		for _, text := range s.ClosedPortsText() {
			fmt.Fprintf(env.Stderr, "warning: %s\n", output.Clean(text))
		}
		// Nodes of earlier releases name their own closed ports in the reason. It also has the ports and names that other jobs
		// have, and refused connections, about which nothing is to be done now.
		parts := strings.Split(s.Reason, "; ")
		s.Reason = strings.Join(slices.DeleteFunc(parts, func(part string) bool { return strings.Contains(part, " refused a connection at ") }), "; ")
		answers := slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready }) // else the reason is that nobody does
		if answers && len(s.ClosedPorts) == 0 && s.Reason != "" {
			fmt.Fprintf(env.Stderr, "warning: %s runs, but %s\n", s.Job, output.Clean(s.Reason))
		}
	}
}

func servicePrinter() output.Printer[api.NamedService] {
	project := func(s api.NamedService) string { return cmp.Or(s.Project, api.DefaultProject) }
	ready := func(s api.NamedService) []api.ServiceTask {
		return slices.DeleteFunc(slices.Clone(s.Tasks), func(t api.ServiceTask) bool { return !t.Ready })
	}
	return output.Printer[api.NamedService]{
		Name: func(s api.NamedService) string { return s.FullName() },
		Columns: []output.Column[api.NamedService]{
			{Head: "SERVICE", Key: "name", Cell: func(s api.NamedService) string { return s.Name }},
			{Head: "PROJECT", Key: "project", Cell: project},
			{Head: "JOB", Key: "job", Wide: true, Cell: func(s api.NamedService) string { return s.Job }},
			{Head: "PORTS", Key: "ports", Cell: func(s api.NamedService) string { return cmp.Or(openPorts(s), "-") }},
			{Head: "READY", Cell: func(s api.NamedService) string { return fmt.Sprintf("%d/%d", len(ready(s)), len(s.Tasks)) }},
			{Key: "ready", Cell: func(s api.NamedService) string { return strconv.Itoa(len(ready(s))) }},
			{Key: "tasks", Cell: func(s api.NamedService) string { return strconv.Itoa(len(s.Tasks)) }},
			{Head: "ANSWERS", Key: "answers", Cell: func(s api.NamedService) string {
				words := texts(ready(s), func(t api.ServiceTask) string { return t.Task + " on " + cmp.Or(t.NodeName, t.Node.Short()) })
				return cmp.Or(strings.Join(words, ", "), "-")
			}},
			{Head: "REASON", Key: "reason", Cell: func(s api.NamedService) string { return s.Reason }},
		},
	}
}

// openPorts is "5432, 53/udp", followed by the ports that every node has: "8080, *:80->8080/tcp".
func openPorts(s api.NamedService) string {
	parts := texts(s.Ports, strconv.Itoa)
	for _, p := range s.UDPPorts {
		parts = append(parts, strconv.Itoa(p)+"/udp")
	}
	if len(s.Ingress) > 0 {
		parts = append(parts, portsText(s.Ingress))
	}
	return strings.Join(parts, ", ")
}
