package api

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// DefaultProject names the project of the jobs that have no [LabelProject].
const DefaultProject = "default"

var projectName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

// ValidProjectName reports whether s can be the name of a project, as Compose has them.
func ValidProjectName(s string) bool { return projectName.MatchString(s) }

// NamedService is a job as tasks of other jobs reach it: by its name.
//
// Tasks of its project, and those on one of its networks, connect to Name. All others connect to
// Name.Project or, which is the same for all, to the name of the job. Jobs without a project are in
// [DefaultProject]. In an isolated cluster, only tasks that share a network with it reach it by any name.
type NamedService struct {
	Name    string   `json:"name"`    // in its project, such as "db"
	Project string   `json:"project"` // "" for jobs without one
	Job     string   `json:"job"`
	Aliases []string `json:"aliases,omitempty"` // other names in its project
	// Hostname is that of its tasks, if it has a dot. It is a name of the service where no DNS server
	// outside the cluster knows it.
	Hostname string        `json:"hostname,omitempty"`
	Ports    []int         `json:"ports"`               // TCP ports on which a task that is ready listens, sorted
	UDPPorts []int         `json:"udp_ports,omitempty"` // UDP ports that the job names, if a task is ready, sorted
	Ingress  []Port        `json:"ingress"`             // ports that every node has for this job
	Tasks    []ServiceTask `json:"tasks"`
	Reason   string        `json:"reason,omitempty"` // why nobody answers, or why it lacks a name or a port that another job has
	// Networks are those on which tasks of other projects reach it by Name and Aliases. If several
	// services have a name there, it means the one that was created first. A stopped job is on none.
	Networks  []string  `json:"networks,omitempty"`
	CreatedAt time.Time `json:"created_at,omitzero"`
	// ClosedPorts are the ports of Ingress that a node cannot open, by port and node. Nodes that do not answer are left out.
	ClosedPorts []ClosedPort `json:"closed_ports,omitempty"`
	// Denials are the clients that an isolated cluster has refused, and that still share no network with the service.
	Denials []Denial `json:"denials,omitempty"`
	// Fault is the part of Reason that still applies. Earlier releases send only Reason.
	Fault string `json:"fault,omitempty"`
	// LastRefusal is the rest of Reason: when and why the node that answers has recently refused a connection to the service.
	LastRefusal string `json:"last_refusal,omitempty"`
}

// ClosedPort is an ingress port that one node cannot open, so that clients do not reach the service there.
type ClosedPort struct {
	Port     int    `json:"port"`
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Reason   string `json:"reason"` // why, and what to do
}

// ClosedPortsText says in a sentence for each port and reason on which nodes the ports of s are closed.
func (s NamedService) ClosedPortsText() (sentences []string) {
	for i, c := range s.ClosedPorts {
		alike := func(o ClosedPort) bool { return o.Port == c.Port && o.Reason == c.Reason }
		if slices.ContainsFunc(s.ClosedPorts[:i], alike) {
			continue
		}
		var nodes []string
		for _, o := range s.ClosedPorts[i:] {
			if alike(o) {
				nodes = append(nodes, o.NodeName)
			}
		}
		if len(nodes) > 6 {
			nodes = append(nodes[:5], fmt.Sprintf("%d more", len(nodes)-5))
		}
		sentences = append(sentences,
			fmt.Sprintf("port %d on %s is not forwarded to %s: %s", c.Port, strings.Join(nodes, ", "), s.Job, c.Reason))
	}
	return sentences
}

// ServiceTask is a task of a NamedService.
type ServiceTask struct {
	Task     string `json:"task"` // the attempt, such as "db.0@2"
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Ports    []int  `json:"ports"`               // TCP ports on which it listens, sorted
	UDPPorts []int  `json:"udp_ports,omitempty"` // UDP ports on which it gets datagrams, sorted
	Ready    bool   `json:"ready"`               // it takes new connections
	Reason   string `json:"reason,omitempty"`    // why not, or why it does so only while no other task does
}

// Project returns the project of j, or "" if that is [DefaultProject].
func (j Job) Project() string {
	if p := j.Labels[LabelProject]; p != DefaultProject {
		return p
	}
	return ""
}

// NameInProject returns the name by which the tasks of its project reach j: that of the job, without
// the project before it. So shop-db is db in the project shop.
func (j Job) NameInProject() string {
	if short, ok := strings.CutPrefix(j.Name, cmp.Or(j.Project(), DefaultProject)+"-"); ok && ValidJobName(short) {
		return short
	}
	return j.Name
}

// FindService returns the service of that name: db in any project, db.shop, or the name of a job. If
// several projects have a db, it fails with AmbiguousName unless one of the jobs has just that name. If
// there is none, it fails with JobNotFound.
func FindService(all []NamedService, name string) (NamedService, error) {
	if at := slices.IndexFunc(all, func(s NamedService) bool { return s.Job == name }); at >= 0 {
		return all[at], nil
	}
	var found []NamedService
	for _, s := range all {
		if name == s.Name || name == s.FullName() || slices.Contains(s.Aliases, name) {
			found = append(found, s)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return NamedService{}, Errorf(JobNotFound, "service %.80q not found", name).WithHint("%s", suggestService(all, name))
	}
	var names []string
	for _, s := range found {
		names = append(names, s.FullName())
	}
	return NamedService{}, Errorf(AmbiguousName, "service %s exists in several projects", name).
		WithHint("use one of %s", strings.Join(names, ", "))
}

// FullName returns the name by which tasks of all projects reach the service, such as "db.shop".
func (s NamedService) FullName() string { return s.Name + "." + cmp.Or(s.Project, DefaultProject) }

// suggestService returns the hint for somebody who asked for a name that no service has: a similar name, if there is one.
func suggestService(all []NamedService, name string) string {
	short, _, _ := strings.Cut(name, ".")
	for _, s := range all {
		if s.Name == short || strings.Contains(s.Job, short) || strings.HasPrefix(short, s.Name) {
			return fmt.Sprintf("did you mean %s? To list services, run: orch services", s.FullName())
		}
	}
	return "to list services, run: orch services"
}

// validateNeeds checks the names of services that the tasks connect to. Containers need not name them,
// since they can ask for any name.
func (j Job) validateNeeds(bad *fieldErrors) {
	if len(j.Needs) > 0 && j.Driver != "process" {
		bad.add("needs", "only applies to the process driver; containers already reach services by name")
		return
	}
	bad.atMost("needs", len(j.Needs), 64)
	variables := map[string]string{}
	for i, name := range j.Needs {
		at := fmt.Sprintf("needs/%d", i)
		variable := NeedVariable(name)
		other, taken := variables[variable]
		switch {
		case !ValidJobName(name):
			bad.add(at, "invalid service name %.80q: expected a name such as db, or shop-db for another project", name)
		case notShellName(variable):
			bad.add(at,
				"service %s would set the variable %s_HOST, which begins with a digit: use the job name or a project prefix, such as shop-%s",
				name, variable, name)
		case taken:
			bad.add(at, "services %s and %s would both set the variable %s_HOST", other, name, variable)
		}
		variables[variable] = name
	}
}

// NeedVariable returns the prefix of the variables that tell a process where a service of Job.Needs is: MY_DB for my-db, so
// that they are MY_DB_HOST and MY_DB_PORT.
func NeedVariable(service string) string {
	return strings.ToUpper(strings.ReplaceAll(service, "-", "_"))
}

// LabelNetworks is the label that has the full names of the networks of a job, with a comma after
// each but the last. What finds no room in it is in the labels orch.networks.2, orch.networks.3 and so on.
const LabelNetworks = "orch.networks"

// numberedLabel returns the key of the n-th label of a list that begins in the label key, counted from 1; see [LabelNetworks].
func numberedLabel(key string, n int) string {
	if n == 1 {
		return key
	}
	return fmt.Sprintf("%s.%d", key, n)
}

// Networks returns the full names of the networks of j. Tasks that share one find each other by short
// names, also across projects. Without a label that is PROJECT_default, as in Compose.
func (j Job) Networks() []string {
	names := j.listLabel(LabelNetworks)
	if names == nil {
		return []string{cmp.Or(j.Project(), DefaultProject) + "_default"}
	}
	return names
}

// SetNetworks stores the names of networks in the labels of j, where [Job.Networks] reads them. Without names it removes these
// labels.
func (j *Job) SetNetworks(names []string) { j.setListLabel(LabelNetworks, names) }

// listLabel returns the list that begins in the label key.
func (j Job) listLabel(key string) (names []string) {
	for n := 1; j.Labels[numberedLabel(key, n)] != ""; n++ {
		names = append(names, strings.Split(j.Labels[numberedLabel(key, n)], ",")...)
	}
	return names
}

// setListLabel replaces the list that begins in the label key.
func (j *Job) setListLabel(key string, names []string) {
	for n := 1; j.Labels[numberedLabel(key, n)] != ""; n++ {
		delete(j.Labels, numberedLabel(key, n))
	}
	n, text := 1, ""
	for _, name := range names {
		if text != "" && len(text)+1+len(name) > maxLabel {
			j.Labels[numberedLabel(key, n)] = text
			n, text = n+1, ""
		}
		text = strings.TrimPrefix(text+","+name, ",")
	}
	if text != "" {
		j.Labels[numberedLabel(key, n)] = text
	}
}
