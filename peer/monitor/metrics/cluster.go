package metrics

import "github.com/exitae337/orchestergo/api"

// Cluster is what all nodes know alike, as one of them sees it.
type Cluster struct {
	Alerts  []api.Alert
	Nodes   map[string]bool // by name: whether a member of that name is alive
	Jobs    []Job
	Domains []api.DomainStatus
}

// Job counts the tasks of a job in the whole cluster.
type Job struct {
	Name, Project   string
	Wanted, Running int
	Min, Max        int // the bounds of autoscaling; Max is 0 without it
}

var (
	clusterFamilies []Family

	alerts = family(&clusterFamilies, "orch_alerts", "", "Alerts that orch status lists; 0 if all is well.")
	alert  = family(&clusterFamilies, "orch_alert", "kind about node project job_name volume",
		"1 for each active alert. For its message and suggested command, see orch status.")
	nodeUp     = family(&clusterFamilies, "orch_node_up", "node", "1 if a node is alive, else 0.")
	jobWanted  = family(&clusterFamilies, "orch_job_tasks_wanted", "project job_name", "Tasks that a job should have.")
	jobRunning = family(&clusterFamilies, "orch_job_tasks_running", "project job_name", "Running tasks of a job.")
	jobMin     = family(&clusterFamilies, "orch_job_tasks_min", "project job_name", "Minimum number of tasks of an autoscaled job.")
	jobMax     = family(&clusterFamilies, "orch_job_tasks_max", "project job_name", "Maximum number of tasks of an autoscaled job.")
	expiry     = family(&clusterFamilies, "orch_domain_certificate_expiry_timestamp_seconds", "project domain",
		"Expiry time of a served domain's certificate. Absent for private names, whose certificates are reissued as needed.")
)

// Series returns the series of c.
func (c Cluster) Series() *Set {
	s := new(Set)
	s.add(alerts, float64(len(c.Alerts)))
	for _, a := range c.Alerts {
		if a.Task != "" || a.Kind == api.AlertDomainFailing {
			a.Node = "" // failing tasks and requests go from node to node, and their alert has to stay one series
		}
		s.add(alert, 1, string(a.Kind), a.About, a.Node, a.Project, a.Job, a.Volume)
	}
	for name, alive := range c.Nodes {
		s.add(nodeUp, oneIf(alive), name)
	}
	for _, j := range c.Jobs {
		s.add(jobWanted, float64(j.Wanted), j.Project, j.Name)
		s.add(jobRunning, float64(j.Running), j.Project, j.Name)
		if j.Max > 0 {
			s.add(jobMin, float64(j.Min), j.Project, j.Name)
			s.add(jobMax, float64(j.Max), j.Project, j.Name)
		}
	}
	for _, d := range c.Domains {
		if d.ExpiresAt != nil && d.State != api.DomainIdle {
			s.add(expiry, float64(d.ExpiresAt.Unix()), d.Project, d.Name)
		}
	}
	return s
}
