package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Routes that let Prometheus scrape all nodes through one node. Each node is a separate target, so a dead or slow node shows as down
// without affecting the series of other nodes.
var (
	listMetricsTargets = jsonRoute((*Server).metricsTargets, route{
		id: "listMetricsTargets", method: "GET", path: "/v1/metrics/targets",
		rights: allRoles,
		about:  "list Prometheus http_sd_configs targets: the cluster and each node, all at the address of this request",
	})
	getMetricsOfCluster = route{
		id: "getMetricsOfCluster", method: "GET", path: "/v1/metrics/cluster",
		rights: allRoles,
		media:  textOnly, handle: (*Server).metricsOfCluster,
		fails: []api.Code{api.NotReady, api.NotSupported},
		about: "get the Prometheus metrics of the cluster: alerts, nodes and jobs",
	}
	getMetricsOfNode = route{
		id: "getMetricsOfNode", method: "GET", path: "/v1/metrics/nodes/{id}",
		rights: allRoles,
		media:  textOnly, handle: (*Server).metricsOfNode,
		fails: append(slices.Clone(nodeCallErrors), api.NotSupported, api.TooMany),
		about: "get the Prometheus metrics of any node: its /metrics, task resource usage, volume copies and disks",
	}
)

// A metricsReader is a Service that provides metrics in the Prometheus text format. A node's Service implements it.
type metricsReader interface {
	ClusterMetrics(ctx context.Context) ([]byte, error)
	NodeMetrics(ctx context.Context, node string) ([]byte, error)
}

// metricsTarget is a scrape target for a node or the cluster, in the format of Prometheus HTTP service discovery.
type metricsTarget struct {
	Targets []string          `json:"targets"` // a single address, taken from the request's Host header
	Labels  map[string]string `json:"labels"`  // __metrics_path__, instance, orch_cluster, via and, for a node, node
}

func (s *Server) metricsTargets(_ http.ResponseWriter, r *http.Request) ([]metricsTarget, error) {
	cluster, err := s.cfg.Service.Cluster(r.Context())
	if err != nil {
		return nil, err
	}
	nodes, err := s.cfg.Service.Nodes(r.Context())
	if err != nil {
		return nil, err
	}
	return targetsAt(r.Host, cluster.ID, nodes), nil
}

// targetsAt returns a cluster's scrape targets, all at the address that Prometheus used to reach this node. The targets set no scheme, so
// the Prometheus configuration alone controls where the token is sent. The via label distinguishes series scraped through different nodes.
func targetsAt(address, cluster string, nodes []api.Node) []metricsTarget {
	target := func(path, instance string) metricsTarget {
		return metricsTarget{
			Targets: []string{address},
			Labels:  map[string]string{"__metrics_path__": path, "instance": instance, "orch_cluster": cluster, "via": address},
		}
	}
	named := map[string]int{}
	for _, n := range nodes {
		named[n.Name]++
	}
	out := []metricsTarget{target(getMetricsOfCluster.path, "cluster")}
	for _, n := range nodes {
		instance := n.Name
		if named[n.Name] > 1 { // for example, after a host was reinstalled
			instance += "/" + n.ID.Short()
		}
		t := target(getMetricsOfNode.url(string(n.ID), nil), instance)
		t.Labels["node"] = n.Name
		out = append(out, t)
	}
	return out
}

func (s *Server) metricsOfCluster(w http.ResponseWriter, r *http.Request) error {
	return s.writeMetrics(w, func(m metricsReader) ([]byte, error) { return m.ClusterMetrics(r.Context()) })
}

func (s *Server) metricsOfNode(w http.ResponseWriter, r *http.Request) error {
	return s.writeMetrics(w, func(m metricsReader) ([]byte, error) { return m.NodeMetrics(r.Context(), pathName(r)) })
}

func (s *Server) writeMetrics(w http.ResponseWriter, read func(metricsReader) ([]byte, error)) error {
	reader, isNode := s.cfg.Service.(metricsReader)
	if !isNode {
		return api.Errorf(api.NotSupported, "this server has no metrics of nodes")
	}
	text, err := read(reader)
	if err != nil {
		return err
	}
	return send(w, mediaText, http.StatusOK, text)
}
