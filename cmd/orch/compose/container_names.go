package compose

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// hostLabel matches the words of a variable or command that could be a host name without a dot.
var hostLabel = regexp.MustCompile(`[\w-]+`)

// warnOfContainerNames warns of names such as shop-db-2 in variables and commands. With Docker Compose, such a name reaches one replica.
// In orch it reaches any, so a client that shards over these names would mix its data without an error.
func (m *maker) warnOfContainerNames() {
	check := func(text string, path ...string) {
		for _, name := range hostLabel.FindAllString(strings.ToLower(text), -1) {
			service, index := m.plan.copyNamed(name)
			if service != nil {
				m.warn(path, "%s reaches any replica of %s; to reach only that one, use %d.tasks.%s",
					name, service.Name, index, service.Job.NameInProject())
			}
		}
	}

	for _, s := range m.plan.Services {
		for _, variable := range sorted(s.Job.Env) {
			check(s.Job.Env[variable], "services", s.Name, "environment", variable)
		}
		check(strings.Join(s.Job.Entrypoint, " "), "services", s.Name, "entrypoint")
		check(strings.Join(s.Job.Command, " "), "services", s.Name, "command")
	}
}

// copyNamed returns the service and the index of the task whose container Docker Compose would give this name. It returns nil unless
// the service can have several replicas, including that one.
func (p Plan) copyNamed(name string) (service *Service, index int) {
	prefix := strings.TrimRight(name, "0123456789")
	number, err := strconv.Atoi(name[len(prefix):])
	if err != nil || number == 0 {
		return nil, 0
	}

	for i, s := range p.Services {
		if name == s.Name || name == s.Job.Name || slices.Contains(s.Job.Aliases, name) {
			return nil, 0 // a service's own name takes precedence
		}

		matches := prefix == s.Job.Name+"-" || prefix == p.Project+"_"+s.Job.NameInProject()+"_"
		if matches && max(s.Job.Replicas, s.Job.Autoscale.Max) >= max(number, 2) {
			service = &p.Services[i]
		}
	}
	return service, number - 1
}
