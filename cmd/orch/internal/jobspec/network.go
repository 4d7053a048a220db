package jobspec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// names are the flags that say how tasks reach each other, and how others reach them on every node.
type names struct {
	project        string
	needs, ingress []string
	expose         []string
	aliases        []string
}

func (n *names) register(set *pflag.FlagSet) {
	set.StringVar(&n.project, "project", "", "`PROJECT` of the job: its jobs reach each other by short names, as db for shop-db (default: default)")
	set.StringArrayVar(&n.needs, "needs", nil, "for driver process: give the tasks the variables DB_HOST and DB_PORT for the `SERVICE` db")
	set.StringArrayVar(&n.expose, "expose", nil, "let other services reach `PORT/udp` of the tasks, as 8125/udp; they reach all TCP ports without this")
	set.StringArrayVar(&n.aliases, "network-alias", nil, "another `NAME` by which services of the project, or on the same --network, reach the job")
	set.StringArrayVar(&n.ingress, "ingress", nil, "publish a tcp port on every node: `PORT:TARGET`; it leads to a healthy task, wherever that runs. With PORT:TARGET,proxy, the task learns its clients by the PROXY protocol")
}

// setNames sets what the flags say. An empty project or service removes those of the job.
func (f *Flags) setNames(job *api.Job) error {
	if f.set.Changed("needs") {
		job.Needs = filled(f.names.needs)
	}
	if f.set.Changed("network-alias") {
		job.Aliases = filled(f.names.aliases)
	}
	if f.set.Changed("expose") {
		if err := job.Expose(filled(f.names.expose)); err != nil {
			return exit.Usagef("--expose %s", err)
		}
		if job.Labels[api.LabelExpose] != "" && job.Driver == "process" {
			return exit.Usagef("--expose is for containers: -p PORT/udp names a port of a process")
		}
	}
	if !f.set.Changed("project") {
		return nil
	}
	if f.names.project == "" {
		delete(job.Labels, api.LabelProject)
		return nil
	}
	if !api.ValidProjectName(f.names.project) {
		return exit.Usagef("--project %.80q is not the name of a project: write a-z 0-9 _ -, beginning with a letter or digit", f.names.project)
	}
	job.Labels[api.LabelProject] = f.names.project
	return nil
}

// setPorts sets the ports. Those of -p and --ingress replace all that the job has. An empty value alone removes
// the ports of its kind.
func (f *Flags) setPorts(job *api.Job) error {
	process, publish, ingress := job.Driver == "process", expandRanges(filled(f.publish)), expandRanges(filled(f.names.ingress))
	job.Ports = slices.DeleteFunc(slices.Clone(job.Ports), func(p api.Port) bool {
		return p.Ingress() && len(f.names.ingress) > 0 || !p.Ingress() && len(f.publish) > 0
	})
	err := parseAll("-p", publish, func(s string) (api.Port, error) {
		if strings.Contains(s, "=") {
			return parseLongPort(s, process)
		}
		return parsePort(s, process)
	}, &job.Ports)
	if err != nil || len(ingress) == 0 {
		return err
	}
	var ports []api.Port
	err = parseAll("--ingress", ingress, func(s string) (api.Port, error) {
		s, proxy := strings.CutSuffix(s, ",proxy")
		p, err := parsePort(s, false)
		p.Mode, p.ProxyProtocol = api.PortIngress, proxy
		return p, cmp.Or(err, api.CheckIngressIP(p.HostIP))
	}, &ports)
	if len(publish) > 0 {
		ports = slices.Concat(job.Ports, ports)
	}
	job.Ports = ports
	return err
}

// parseLongPort reads docker's other form, such as mode=ingress,published=80,target=8080. Unlike with
// docker, a port without a mode belongs to the node of the task.
func parseLongPort(s string, process bool) (api.Port, error) {
	given := map[string]string{"protocol": "tcp", "mode": "host"}
	for _, word := range strings.Split(s, ",") {
		key, value, _ := strings.Cut(word, "=")
		if !slices.Contains([]string{"mode", "published", "target", "protocol", "host_ip"}, key) {
			return api.Port{}, fmt.Errorf("%q is none of mode, published, target, protocol, host_ip", key)
		}
		given[key] = value
	}
	if given["mode"] != "host" && given["mode"] != api.PortIngress {
		return api.Port{}, fmt.Errorf("the mode %q is none of host, ingress", given["mode"])
	}
	for _, key := range []string{"published", "target"} {
		if given[key] == "" && !(process && key == "target") {
			return api.Port{}, fmt.Errorf("%s is missing: write published=80,target=8080", key)
		}
	}
	short := given["published"]
	if given["target"] != "" {
		short += ":" + given["target"]
	}
	if ip := given["host_ip"]; ip != "" {
		short = "[" + ip + "]:" + short
	}
	p, err := parsePort(short+"/"+given["protocol"], process)
	p.Mode = given["mode"]
	if err == nil && p.Ingress() {
		err = api.CheckIngressIP(p.HostIP)
	}
	return p, err
}
