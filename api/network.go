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

// ValidProjectName reports whether s is a valid Compose project name.
func ValidProjectName(s string) bool { return projectName.MatchString(s) }

// NamedService is the service discovery entry of a job.
//
// Tasks in the same project or on a shared network connect to Name. Other tasks connect to Name.Project or to the job name, which is the
// same in every project. Jobs without a project are in [DefaultProject]. In an isolated cluster, only tasks that share a network with the
// service can reach it, whichever name they use.
type NamedService struct {
	Name    string   `json:"name"`    // the name within the project, such as "db"
	Project string   `json:"project"` // empty if the job has no project
	Job     string   `json:"job"`
	Aliases []string `json:"aliases,omitempty"` // additional names within the project
	// Hostname is the hostname of the tasks, if it contains a dot. It resolves to the service unless an external DNS server resolves it.
	Hostname string        `json:"hostname,omitempty"`
	Ports    []int         `json:"ports"`               // TCP ports that ready tasks listen on, sorted
	UDPPorts []int         `json:"udp_ports,omitempty"` // the job's declared UDP ports, sorted; omitted if no task is ready
	Ingress  []Port        `json:"ingress"`             // ports published on every node
	Tasks    []ServiceTask `json:"tasks"`
	Reason   string        `json:"reason,omitempty"` // why the service is unavailable, or a name or port conflict with another job
	// Networks lists the networks on which tasks of other projects can reach the service by Name and Aliases. If several services on a
	// network share a name, the name resolves to the oldest service. A stopped job has no networks.
	Networks  []string  `json:"networks,omitempty"`
	CreatedAt time.Time `json:"created_at,omitzero"`
	// ClosedPorts lists the ingress ports that nodes cannot open, by port and node. Unreachable nodes are omitted.
	ClosedPorts []ClosedPort `json:"closed_ports,omitempty"`
	// Denials lists the clients that network isolation has blocked and that still share no network with the service.
	Denials []Denial `json:"denials,omitempty"`
	// Fault is the part of Reason that still applies.
	Fault string `json:"fault,omitempty"`
	// LastRefusal is the rest of Reason: when and why the responding node recently refused a connection to the service.
	LastRefusal string `json:"last_refusal,omitempty"`
}

// ClosedPort is an ingress port that a node cannot open. Clients cannot reach the service through that port on that node.
type ClosedPort struct {
	Port     int    `json:"port"`
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Reason   string `json:"reason"` // the cause and how to fix it
}

// ClosedPortsText returns one sentence for each closed port and reason, listing the affected nodes.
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
	Ports    []int  `json:"ports"`               // TCP ports that the task listens on, sorted
	UDPPorts []int  `json:"udp_ports,omitempty"` // UDP ports on which the task receives datagrams, sorted
	Ready    bool   `json:"ready"`               // whether the task receives new connections
	Reason   string `json:"reason,omitempty"`    // why the task is not ready, or is used only when no other task is ready

	// These fields are for a node's own proxy, and are not sent to clients.
	AwaitsPort  bool `json:"-"` // the task is ready as soon as it listens on a port
	HasSidecars bool `json:"-"` // some of Ports may belong to other containers
}

// Project returns the project of j, or "" if that is [DefaultProject].
func (j Job) Project() string {
	if p := j.Labels[LabelProject]; p != DefaultProject {
		return p
	}
	return ""
}

// NameInProject returns the job name without its project prefix, such as db for shop-db in project shop. Tasks in the same project reach j
// by this name.
func (j Job) NameInProject() string {
	if short, ok := strings.CutPrefix(j.Name, cmp.Or(j.Project(), DefaultProject)+"-"); ok && ValidJobName(short) {
		return short
	}
	return j.Name
}

// FindService looks up a service by short name (db), full name (db.shop), alias or job name. A job name takes precedence. It fails with
// AmbiguousName if several services match, and with JobNotFound if none does.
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

// suggestService returns the hint for an unknown service name. It suggests a similar name if there is one.
func suggestService(all []NamedService, name string) string {
	short, _, _ := strings.Cut(name, ".")
	for _, s := range all {
		if s.Name == short || strings.Contains(s.Job, short) || strings.HasPrefix(short, s.Name) {
			return fmt.Sprintf("did you mean %s? To list services, run: orch services", s.FullName())
		}
	}
	return "to list services, run: orch services"
}

// validateNeeds checks the service names in Job.Needs. Containers do not use the field, because they can resolve any service name.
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

// NeedVariable returns the prefix of the environment variables that hold the address of a service in Job.Needs. For my-db, the prefix is
// MY_DB and the variables are MY_DB_HOST and MY_DB_PORT.
func NeedVariable(service string) string {
	return strings.ToUpper(strings.ReplaceAll(service, "-", "_"))
}

// LabelNetworks is the label that lists the full names of a job's networks, separated by commas. A list that is too long for one label
// continues in orch.networks.2, orch.networks.3 and so on. A job file or a request can set it with the field "networks".
const LabelNetworks = "orch.networks"

// numberedLabel returns the key of the n-th label of a list that begins in the label key, counted from 1; see [LabelNetworks].
func numberedLabel(key string, n int) string {
	if n == 1 {
		return key
	}
	return fmt.Sprintf("%s.%d", key, n)
}

// Networks returns the full names of the job's networks. The default is PROJECT_default, as in Compose. Tasks that share a network can
// reach each other by short name, even across projects.
func (j Job) Networks() []string {
	names := j.listLabel(LabelNetworks)
	if names == nil {
		return []string{j.defaultNetwork()}
	}
	return names
}

func (j Job) defaultNetwork() string { return cmp.Or(j.Project(), DefaultProject) + "_default" }

var networkName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,254}$`)

// ChooseNetworks replaces the networks of j with those that a user has listed, in the field "networks" of a request or in a flag. The names
// default and bridge stand for the default network of the job's project. If the list is wrong, it returns an Invalid error.
func (j *Job) ChooseNetworks(names []string) error {
	var bad fieldErrors
	if len(names) > 0 && j.NetworkMode != "" {
		bad.add("networks", "cannot be combined with network_mode")
	}

	var chosen []string
	isDefault := true
	for i, name := range names {
		at := fmt.Sprintf("networks/%d", i)
		switch {
		case name == "default" || name == "bridge":
			chosen = append(chosen, j.defaultNetwork())
			continue
		case name == "host":
			bad.add(at, `to use the host network, remove networks and set "host_namespaces": ["network"]`)
		case name == "none":
			bad.add(at, `to have no network, remove networks and set "network_mode": "none"`)
		case !networkName.MatchString(name):
			bad.add(at, "invalid network name %.80q: expected up to 255 letters, digits, _ . or -, such as shop_default", name)
		}
		chosen = append(chosen, name)
		isDefault = false
	}
	if len(bad) > 0 {
		return bad.invalid("the job is not valid")
	}

	// A job without the label follows its project. The list is sorted, so that another order is no change.
	if isDefault {
		chosen = nil
	}
	slices.Sort(chosen)
	j.Labels = mapOrEmpty(j.Labels)
	j.SetNetworks(slices.Compact(chosen))
	j.SetInternalNetworks(j.InternalNetworks()) // drops the marks of the networks that the job has left
	return nil
}

// SetNetworks stores network names in the labels that [Job.Networks] reads. An empty list removes the labels.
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
