package monitor

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

// taskStates lists the states for which the gauge orch_tasks is exported: those that a wanted slot can be in.
var taskStates = []api.TaskState{
	api.Pending, api.Accepted, api.Pulling, api.Starting, api.Running, api.Stopping, api.Stopped, api.Failed, api.Complete, api.Lost,
}

// collector exports what a node has counted, and gauges whose values it computes when they are collected.
type collector struct{ m *Monitor }

// Metrics returns the collector of this node's metrics. It may be used until the node stops.
func (m *Monitor) Metrics() prometheus.Collector { return collector{m} }

// Describe implements prometheus.Collector. Without a description, the metrics are checked when they are collected.
func (c collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, counter := range c.m.state.Metrics.All() {
		counter.Collect(out)
	}
	m := c.m
	states, health := map[api.TaskState]int{}, map[runtime.Health]int{}
	w := m.state.View()
	view := m.state.Visible(w)
	jobs := w.CurrentJobs()
	for _, j := range jobs {
		status.CountStates(w, j, states)
		status.CountHealth(w, j, health)
	}
	free := w.Node(w.Self).Free
	capacity := m.state.Config.Capacity
	send := func(kind prometheus.ValueType, v float64, name, help string, labels prometheus.Labels) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, labels), kind, v)
	}
	gauge := func(v float64, name, help string) { send(prometheus.GaugeValue, v, name, help, nil) }
	gauge(oneIf(w.NotReady == nil), "orch_ready", "1 if this node accepts requests.")
	gauge(float64(view.Known), "orch_nodes_known", "Members of the cluster that have not left, as this node sees it.")
	gauge(float64(view.Alive), "orch_nodes_alive", "Nodes alive, this one included, as this node sees it.")
	gauge(oneIf(view.Isolated), "orch_isolated", "1 if this node knows other nodes but cannot reach any.")
	gauge(float64(len(jobs)), "orch_jobs", "Jobs in the cluster that are not removed.")
	for _, s := range taskStates {
		send(prometheus.GaugeValue, float64(states[s]), "orch_tasks",
			"Desired tasks in the cluster by state, as this node sees it. Tasks whose old instance still serves count as running.",
			prometheus.Labels{"state": string(s)})
	}
	for _, h := range []runtime.Health{runtime.HealthStarting, runtime.Healthy, runtime.Unhealthy} {
		send(prometheus.GaugeValue, float64(health[h]), "orch_tasks_health",
			"Running tasks in the cluster that have health checks, by result: starting, healthy or unhealthy.",
			prometheus.Labels{"health": string(h)})
	}
	gauge(capacity.CPUs.Cores(), "orch_capacity_cpus", "Cores that this node offers.")
	gauge(float64(capacity.Memory), "orch_capacity_memory_bytes", "Memory that this node offers.")
	gauge(free.CPUs.Cores(), "orch_free_cpus", "Cores of this node that are not reserved by tasks.")
	gauge(float64(free.Memory), "orch_free_memory_bytes", "Memory of this node that is not reserved by tasks.")
	gauge(float64(m.state.Table.Len()), "orch_table_records", "Records in this node's cluster state, including removals.")
	for job, s := range m.network.ServiceStats() {
		of := prometheus.Labels{"job": job}
		send(prometheus.CounterValue, float64(s.Connections), "orch_service_connections_total",
			"Connections that this node has proxied to a service.", of)
		send(prometheus.GaugeValue, float64(s.Open), "orch_service_connections_open",
			"Open connections that this node is proxying to a service.", of)
		send(prometheus.CounterValue, float64(s.Refused), "orch_service_refusals_total",
			"Connections to a service that reached no task.", of)
		for direction, n := range map[string]int64{"to": s.Sent, "from": s.Received} {
			send(prometheus.CounterValue, float64(n), "orch_service_bytes_total",
				"Bytes sent to and from the tasks of a service on closed connections.",
				prometheus.Labels{"job": job, "direction": direction})
		}
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
