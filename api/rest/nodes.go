package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

var forceRemovalParam = parameter{name: "force", schema: schema{Type: "boolean"},
	about: "remove the node even if a volume could get a second writer"}

// Routes for nodes.
var (
	listNodes = jsonRoute((*Server).nodes, route{
		id: "listNodes", method: "GET", path: "/v1/nodes",
		rights: allRoles,
		query:  []parameter{statusParam, labelParam, waitParam},
		about:  "list nodes",
	})
	getNode = nameRoute(api.Service.Node, route{
		id: "getNode", method: "GET", path: "/v1/nodes/{id}",
		rights: allRoles,
		query:  []parameter{waitParam},
		fails:  nodeErrors,
		about:  "inspect a node by ID, ID prefix, short ID or name",
	})
	forgetNode = jsonRoute((*Server).removeNode, route{
		id: "forgetNode", method: "DELETE", path: "/v1/nodes/{id}",
		rights: adminsOnly,
		query:  []parameter{forceRemovalParam},
		fails:  append(slices.Clone(nodeErrors), api.NodeAlive, api.NotReady, api.SecondWriter),
		about:  "remove a dead node from the cluster",
	})
	drainNode = bodyRoute(api.Service.DrainNode, route{
		id: "drainNode", method: "POST", path: "/v1/nodes/{id}/drain",
		rights:   adminsOnly,
		optional: true, example: `{"timeout":"1h"}`,
		status: 202,
		fails:  nodeWriteErrors,
		about:  `move all tasks off a node and stop scheduling on it; with {"timeout":"1h"}, tasks that have not moved by then are stopped`,
	})
	cordonNode = nameRoute(api.Service.CordonNode, route{
		id: "cordonNode", method: "POST", path: "/v1/nodes/{id}/cordon",
		rights: adminsOnly,
		fails:  nodeWriteErrors,
		about:  "stop scheduling new tasks on a node; existing tasks keep running",
	})
	resumeNode = nameRoute(api.Service.ResumeNode, route{
		id: "resumeNode", method: "POST", path: "/v1/nodes/{id}/resume",
		rights: adminsOnly,
		fails:  nodeWriteErrors,
		about:  "resume scheduling on a drained or cordoned node",
	})
	labelNode = bodyRoute(api.Service.LabelNode, route{
		id: "labelNode", method: "PATCH", path: "/v1/nodes/{id}/labels",
		rights:  adminsOnly,
		example: `{"disk":"ssd","zone":null}`,
		fails:   nodeWriteErrors,
		about:   `set labels of a node: {"disk":"ssd","zone":null}; null removes a label that was set here`,
	})
	listUsage = readRoute(api.Service.Usage, route{
		id: "listUsage", method: "GET", path: "/v1/usage",
		rights: allRoles,
		about:  "get the current CPU and memory usage of each node's host",
	})
	listContainersOfNode = nameRoute(api.Service.NodeContainers, route{
		id: "listContainersOfNode", method: "GET", path: "/v1/nodes/{id}/containers",
		rights: allRoles,
		fails:  nodeCallErrors,
		about:  "list the containers and processes of a node, as its drivers report them",
	})
	listComposeOfNode = nameRoute(api.Service.NodeCompose, route{
		id: "listComposeOfNode", method: "GET", path: "/v1/nodes/{id}/compose",
		rights: allRoles,
		fails:  append(slices.Clone(nodeCallErrors), api.NotSupported),
		about:  "list the Docker Compose containers on a node that are running or would restart with Docker",
	})
	getDigestOfNode = nameRoute(api.Service.NodeDigest, route{
		id: "getDigestOfNode", method: "GET", path: "/v1/nodes/{id}/digest",
		rights: allRoles,
		fails:  nodeCallErrors,
		about:  "get the digest of a node's cluster state; nodes with the same digest are in sync",
	})
	listNodesSeenByNode = nameRoute(api.Service.NodeView, route{
		id: "listNodesSeenByNode", method: "GET", path: "/v1/nodes/{id}/view",
		rights: allRoles,
		fails:  nodeCallErrors,
		about:  "list nodes, as the named node sees them",
	})
	listAsideOfNode = nameRoute(api.Service.NodeAsides, route{
		id: "listAsideOfNode", method: "GET", path: "/v1/nodes/{id}/aside",
		rights: allRoles,
		fails:  nodeCallErrors,
		about:  "list the jobs that a node set aside after a long downtime because the other nodes did not have them",
	})
	restoreJob = bodyWriteRoute(api.Service.Restore, route{
		id: "restoreJob", method: "POST", path: "/v1/nodes/{id}/aside/restore",
		rights:  adminsOnly,
		example: `{"job":"nightly"}`,
		status:  201,
		fails: append(slices.Clone(nodeCallErrors), api.JobNotFound, api.JobExists, api.PortTaken, api.GuardLost,
			api.KeyReused),
		about: `restore a job that a node has set aside: {"job":"web"}`,
	})
)

// nodes lists the nodes that match the status and label parameters.
func (s *Server) nodes(_ http.ResponseWriter, r *http.Request) ([]api.Node, error) {
	q := r.URL.Query()
	status, err := oneOf(q, "status", api.NodeStarting, api.NodeReady, api.NodeRestarting, api.NodeDraining,
		api.NodeDrained, api.NodeFailed, api.NodeLeft)
	if err != nil {
		return nil, err
	}
	labels, err := readLabels(q)
	if err != nil {
		return nil, err
	}
	nodes, err := s.cfg.Service.Nodes(r.Context())
	return slices.DeleteFunc(nodes, func(n api.Node) bool {
		return status != "" && n.Status != status || !matchesAll(labels, n.Labels)
	}), err
}

func (s *Server) removeNode(w http.ResponseWriter, r *http.Request) (api.Node, error) {
	force, err := boolParameter(r.URL.Query(), forceRemovalParam.name)
	if err != nil {
		return api.Node{}, err
	}
	if err := readNoBody(w, r); err != nil {
		return api.Node{}, err
	}
	return s.cfg.Service.RemoveNode(r.Context(), pathName(r), api.NodeRemoval{Force: force})
}

// Nodes implements api.Service.
func (c *Client) Nodes(ctx context.Context) ([]api.Node, error) {
	return listNodes.call(ctx, c, request{})
}

// Node implements api.Service.
func (c *Client) Node(ctx context.Context, id string) (api.Node, error) {
	return getNode.call(ctx, c, request{name: id})
}

// RemoveNode implements api.Service.
func (c *Client) RemoveNode(ctx context.Context, id string, o api.NodeRemoval) (api.Node, error) {
	return forgetNode.call(ctx, c, request{name: id, query: parameters(forceRemovalParam.name, trueOrEmpty(o.Force))})
}

// CordonNode implements api.Service.
func (c *Client) CordonNode(ctx context.Context, id string) (api.Node, error) {
	return cordonNode.call(ctx, c, request{name: id})
}

// ResumeNode implements api.Service.
func (c *Client) ResumeNode(ctx context.Context, id string) (api.Node, error) {
	return resumeNode.call(ctx, c, request{name: id})
}

// DrainNode implements api.Service.
func (c *Client) DrainNode(ctx context.Context, id string, d api.Draining) (api.Node, error) {
	return drainNode.call(ctx, c, request{name: id, body: d})
}

// LabelNode implements api.Service.
func (c *Client) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	return labelNode.call(ctx, c, request{name: id, body: change})
}

// Usage implements api.Service.
func (c *Client) Usage(ctx context.Context) ([]api.Usage, error) {
	return listUsage.call(ctx, c, request{})
}

// NodeContainers implements api.Service.
func (c *Client) NodeContainers(ctx context.Context, node string) ([]api.Container, error) {
	return listContainersOfNode.call(ctx, c, request{name: node})
}

// NodeCompose implements api.Service.
func (c *Client) NodeCompose(ctx context.Context, node string) ([]api.ComposeContainer, error) {
	return listComposeOfNode.call(ctx, c, request{name: node})
}

// NodeDigest implements api.Service.
func (c *Client) NodeDigest(ctx context.Context, node string) (api.Digest, error) {
	return getDigestOfNode.call(ctx, c, request{name: node})
}

// NodeView implements api.Service.
func (c *Client) NodeView(ctx context.Context, node string) ([]api.Node, error) {
	return listNodesSeenByNode.call(ctx, c, request{name: node})
}

// NodeAsides implements api.Service.
func (c *Client) NodeAsides(ctx context.Context, node string) ([]api.Aside, error) {
	return listAsideOfNode.call(ctx, c, request{name: node})
}

// AsidePath returns the path of the jobs that a node has quarantined ("set aside") after a long absence.
func AsidePath(node api.NodeID) string { return listAsideOfNode.url(string(node), nil) }

// Restore implements api.Service.
func (c *Client) Restore(ctx context.Context, node string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, restoreJob, request{name: node, body: r, opts: o})
}
