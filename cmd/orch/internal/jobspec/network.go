package jobspec

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// setExposed applies --expose, which names the UDP ports that other services reach.
func (*Flags) setExposed(job *api.Job, words []string) error {
	if err := job.Expose(filled(words)); err != nil {
		return exit.Usagef("--expose %s", err)
	}
	if job.Labels[api.LabelExpose] != "" && job.Driver == "process" {
		return exit.Usagef("--expose applies only to containers; for a process, use -p PORT/udp")
	}
	return nil
}

// setProject applies --project. An empty name takes job out of its project.
func (*Flags) setProject(job *api.Job, project string) error {
	switch {
	case project == "":
		delete(job.Labels, api.LabelProject)
	case api.ValidProjectName(project):
		job.Labels[api.LabelProject] = project
	default:
		return exit.Usagef("invalid --project %.80q: must contain only a-z 0-9 _ - and start with a letter or digit", project)
	}
	return nil
}

// setNamespaces applies --network, --pid and --ipc. Together they replace the host namespaces of job.
func (f *Flags) setNamespaces(job *api.Job) error {
	network := valueOf[string](f, "network")
	pid := valueOf[string](f, "pid")
	ipc := valueOf[string](f, "ipc")
	if network+pid+ipc != "" {
		job.HostNamespaces = nil
	}
	if network != "" {
		job.NetworkMode = ""
	}
	if owner, ok := strings.CutPrefix(network, "container:"); ok { // as Docker writes it
		job.NetworkMode, network = "job:"+owner, ""
	}
	if network != "" && network != "host" && network != "none" {
		if job.ChooseNetworks(strings.Split(network, ",")) != nil {
			return exit.Usagef("invalid --network %.80q: expected names such as shop_default,proxy, or one of host, none and container:JOB",
				network)
		}
		network = ""
	}
	for _, space := range []struct{ name, value string }{{"network", network}, {"pid", pid}, {"ipc", ipc}} {
		switch {
		case space.value == "", space.name == "ipc" && (space.value == "private" || space.value == "shareable"):
		case space.value == "none" && space.name == "network":
			job.NetworkMode = "none"
		case space.value == "host":
			job.HostNamespaces = append(job.HostNamespaces, space.name)
		default:
			return exit.Usagef("invalid --%s %q: use host, or omit the flag to give each task its own namespace", space.name, space.value)
		}
	}
	return nil
}
