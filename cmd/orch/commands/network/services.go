package network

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
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewServicesCommand returns the command orch services.
func NewServicesCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	cmd := &cobra.Command{
		Use:   "services [SERVICE...]",
		Short: "List services with their ports and ready tasks",
		Long: `List services with their ports and ready tasks.

Every service has a short name within its project. For example, the job shop-db is named db in
the project shop. Containers in that project connect to db:5432. The full names are db.shop and
shop-db. Each connection goes to a ready task on any node.

Unless the cluster is open, the client must share a network with the service, whichever name
it uses. The REASON column lists clients that were refused.`,
		Example: `  orch services
  orch services db.shop
  orch services -f project=shop -o json`,
		RunE: func(cmd *cobra.Command, names []string) error {
			return cli.ShowList(env, cmd, &l, servicePrinter(), "list services",
				func(ctx context.Context, c console.Client) (output.List[api.NamedService], error) {
					return readServices(ctx, c, names, func(s api.NamedService) bool {
						return cli.Matches(l.Filters["project"], cmp.Or(s.Project, api.DefaultProject))
					})
				})
		},
	}
	return cli.WithList[api.NamedService](env, cmd, &l, cli.FilterKey{Name: "project"})
}

// readServices reads the services with the given names, or all if there are none, and returns those for which keep returns true.
func readServices(ctx context.Context, c console.Client, names []string,
	keep func(api.NamedService) bool) (output.List[api.NamedService], error) {
	if len(names) == 0 {
		return console.ReadList(ctx, c, "/v1/services", keep)
	}
	var all output.List[api.NamedService]
	for _, name := range names {
		one, err := console.ReadList(ctx, c, "/v1/services/"+url.PathEscape(name), keep)
		if err != nil || len(names) == 1 {
			return one, err
		}
		all.Items = append(all.Items, one.Items...)
	}
	return all, nil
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
			{Head: "PORTS", Key: "ports",
				Cell:  func(s api.NamedService) string { return cmp.Or(openPorts(s, jobview.PortsCell), "-") },
				Value: func(s api.NamedService) string { return openPorts(s, jobview.PortsText) }},
			{Head: "READY", Cell: func(s api.NamedService) string { return fmt.Sprintf("%d/%d", len(ready(s)), len(s.Tasks)) }},
			{Key: "ready", Cell: func(s api.NamedService) string { return strconv.Itoa(len(ready(s))) }},
			{Key: "tasks", Cell: func(s api.NamedService) string { return strconv.Itoa(len(s.Tasks)) }},
			{Head: "ANSWERS", Key: "answers", List: true, Minor: 1, Cell: func(s api.NamedService) string {
				words := output.Texts(ready(s), func(t api.ServiceTask) string { return t.Task + " on " + cmp.Or(t.NodeName, t.Node.Short()) })
				return cmp.Or(strings.Join(words, ", "), "-")
			}},
			{Head: "REASON", Key: "reason", Cell: serviceReason},
		},
	}
}

// serviceReason returns the REASON cell of orch services.
func serviceReason(s api.NamedService) string {
	if len(s.Denials) == 0 {
		return s.Reason
	}
	clients := output.Texts(s.Denials, func(d api.Denial) string { return d.From + " (" + output.Count(int(d.Count), "time") + ")" })
	return strings.TrimPrefix(s.Reason+"; refused "+strings.Join(clients, ", ")+": no shared network", "; ")
}

// openPorts returns the PORTS cell of orch services: the ports of the service, and then its ingress ports, as in "8080, 53/udp,
// *:80->8080/tcp".
func openPorts(s api.NamedService, formatIngress func([]api.Port) string) string {
	parts := output.Texts(s.Ports, strconv.Itoa)
	for _, p := range s.UDPPorts {
		parts = append(parts, strconv.Itoa(p)+"/udp")
	}
	if len(s.Ingress) > 0 {
		parts = append(parts, formatIngress(s.Ingress))
	}
	return strings.Join(parts, ", ")
}
