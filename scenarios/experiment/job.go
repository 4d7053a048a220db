package experiment

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A Sandbox has what jobs need to know about the lab of one run.
type Sandbox struct {
	Server       []string // the command of a web server, which takes its port as a further argument
	ServerPort   int      // a port that no other job of the run uses
	VolumePrefix string   // separates the run's volumes from all others on the machine's Docker engine
}

// NewJob returns the job of a run or arrive step, adapted to the lab.
func (s Step) NewJob(box Sandbox) api.Job {
	job := s.declaredJob()
	job.Name = s.Job
	job.Replicas = s.Replicas
	job.Type = cmp.Or(s.Type, job.Type)
	if s.Duration > 0 && len(job.Command) == 0 {
		job.Command = []string{"sleep", strconv.FormatFloat(s.Duration.Seconds(), 'f', -1, 64)}
	}

	job.Volumes = slices.Clone(job.Volumes)
	for i, v := range job.Volumes {
		if v.Named() || v.OfCopy() {
			job.Volumes[i].Source = box.VolumePrefix + v.Source
		}
	}

	// An experiment must not order certificates for the real names of a job.
	job.Domains = slices.Clone(job.Domains)
	for i := range job.Domains {
		job.Domains[i].HTTP = true
		job.Domains[i].Cert = ""
	}

	if s.Visited {
		expose(&job, box)
	}
	if lacksCommand(job) {
		job.Command = []string{"sleep", "1000000"}
	}
	return job
}

// declaredJob returns the job as the file describes it.
func (s Step) declaredJob() api.Job {
	if s.Spec != nil {
		return *s.Spec
	}

	job := api.NewJob()
	job.Image = s.Image
	job.Command = s.Command
	job.Pull = cmp.Or(s.Pull, job.Pull)
	job.Resources = api.Resources{CPUs: cmp.Or(s.Size.CPUs, api.Core/100), Memory: cmp.Or(s.Size.Memory, 16<<20)}
	job.Priority = s.Priority
	job.Pack = s.Pack
	job.Constraints = s.Constraints
	if s.Image == "" {
		job.Driver = "process"
	}
	return job
}

func lacksCommand(job api.Job) bool { return job.Driver == "process" && len(job.Command) == 0 }

// expose prepares a job for visitors: a process without a command gets a web server, and a job without an endpoint gets a domain.
func expose(job *api.Job, box Sandbox) {
	port := declaredPort(*job)
	portKnown := port != 0 || job.Driver == "docker" // orch detects the ports of containers
	if lacksCommand(*job) {
		port = cmp.Or(port, box.ServerPort)
		portKnown = true
		job.Command = append(slices.Clone(box.Server), strconv.Itoa(port))
	}

	if _, has := EndpointOf(*job); !has && portKnown {
		job.Domains = append(job.Domains, api.Domain{Name: job.Name + ".lab.internal", Port: port, HTTP: true})
	}
}

// declaredPort returns the TCP port on which a job says that its tasks listen, or 0.
func declaredPort(job api.Job) int {
	for _, d := range job.Domains {
		if d.ReachesTasks() && d.Port != 0 {
			return d.Port
		}
	}
	for _, p := range job.Ports {
		switch {
		case p.Protocol == "udp":
		case job.Driver == "process":
			return p.Published
		default:
			return p.Target
		}
	}
	return 0
}

// An Endpoint is where every node accepts HTTP requests for a job.
type Endpoint struct {
	Address string // to connect to, on the node itself
	URL     string
}

// EndpointOf returns the job's first domain, or else its first ingress port. It returns false if the job has neither.
func EndpointOf(job api.Job) (Endpoint, bool) {
	for _, d := range job.Domains {
		if d.ReachesTasks() {
			return Endpoint{"127.0.0.1:80", "http://" + strings.Replace(d.Name, "*", "www", 1) + d.Path}, true
		}
	}
	for _, p := range job.Ports {
		if p.Ingress() {
			address := net.JoinHostPort(cmp.Or(p.HostIP, "127.0.0.1"), strconv.Itoa(p.Published))
			return Endpoint{address, "http://" + address}, true
		}
	}
	return Endpoint{}, false
}

// grantable are the rights that the nodes of an experiment allow if a job needs them.
var grantable = []string{api.AllowHostMounts, api.AllowCapabilities, api.AllowNetRaw}

// Allow returns the values of --allow that the nodes need for the jobs of the case.
func (c Case) Allow() []string {
	var needed []string
	for _, s := range c.Steps {
		if s.Spec != nil {
			needed = append(needed, s.Spec.Access().Needs()...)
		}
	}
	return slices.DeleteFunc(slices.Clone(grantable), func(right string) bool { return !slices.Contains(needed, right) })
}

// checkSupported returns an error if a job could change data outside the lab, or if the lab cannot tell how many tasks it should have.
func checkSupported(job api.Job) error {
	for _, v := range job.Volumes {
		outside := v.Driver != "" && v.Driver != "local" || len(v.Options) > 0 && v.Options["type"] != "tmpfs"
		switch {
		case v.ReadOnly:
		case v.OfNode():
			return fmt.Errorf("host path %s is writable, and the lab shares this machine's files: set read_only, or use a named volume", v.Source)
		case outside:
			return fmt.Errorf("volume %s would write outside the lab: set read_only, or remove its driver and options", v.Source)
		}
	}

	for _, right := range job.Access().Needs() {
		if right != api.NoNetworkVolumes && !slices.Contains(grantable, right) {
			return fmt.Errorf("the job needs --allow %s, which the lab refuses because its nodes share this machine", right)
		}
	}

	global := job.Type == api.GlobalJob
	switch {
	case global && len(job.Constraints) > 0:
		return errors.New("a global job cannot have constraints here: the lab expects one task on every node")
	case !global && job.Replicas == 0:
		return errors.New("replicas must be at least 1")
	}
	return nil
}
