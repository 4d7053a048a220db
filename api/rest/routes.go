package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// This file lists all routes. To add one, declare it here with the method of api.Service that
// answers, add it to the list in routes, and add a method to Client that calls it. Then run
//
//	UPDATE_GOLDEN=1 go test ./api/rest -run OpenAPI
//
// to generate openapi.json, which takes its descriptions from the comments in package api. The
// test also fails if openapi_test.go lacks the description of a parameter or the example of a
// type. A new error code needs a line in the table in problem.go and a section in PROBLEMS.md.

// Paths that other files need too.
const (
	pathHealth = "/healthz"
	pathJobs   = "/v1/jobs"
	pathJob    = "/v1/jobs/{name}"
	pathExec   = "/v1/tasks/{id}/exec"
)

// Media types of responses that are not JSON. The first is the default.
var (
	textOnly      = []string{mediaText}
	linesOnly     = []string{mediaLines}
	textOrLines   = []string{mediaText, mediaLines}
	eventsOrLines = []string{mediaEvents, mediaLines}
)

// logQuery is the parameters that all routes for logs have.
var logQuery = []string{"follow", "tail", "since", "until", "stream", "timestamps", "grep"}

// Errors that several routes have in common.
var (
	jobErrors       = []api.Code{api.JobNotFound}
	volumeErrors    = []api.Code{api.VolumeNotFound, api.NotReady}
	taskErrors      = []api.Code{api.TaskNotFound, api.JobNotFound, api.Invalid}
	logErrors       = append(slices.Clone(taskErrors), api.NodeUnreachable, api.NotReady, api.TooLarge, api.TooMany)
	execErrors      = append(slices.Clone(taskErrors), api.NotRunning, api.AmbiguousName, api.NodeUnreachable, api.NotReady, api.TooMany)
	nodeErrors      = []api.Code{api.NodeNotFound, api.AmbiguousName}
	nodeCallErrors  = append(slices.Clone(nodeErrors), api.NodeUnreachable) // the named node has to answer
	nodeWriteErrors = append(slices.Clone(nodeCallErrors), api.NotReady)
	jobWriteErrors  = []api.Code{api.JobNotFound, api.Stale, api.KeyReused, api.Invalid, api.NewerRelease}
)

// Routes about the node that answers.
var (
	getIndex = route{id: "getIndex", method: "GET", path: "/{$}", media: textOnly, handle: (*Server).index,
		about: "this page; browsers, which accept text/html, get the dashboard"}
	getOpenAPI = route{id: "getOpenAPI", method: "GET", path: "/openapi.json", out: map[string]any{}, handle: (*Server).openAPI,
		about: "the description of this API as OpenAPI 3.0"}
	getHealth = route{id: "getHealth", method: "GET", path: pathHealth,
		media: textOnly, handle: (*Server).health, about: "200 as long as the agent runs"}
	getReady = route{id: "getReady", method: "GET", path: "/readyz",
		media: textOnly, handle: (*Server).ready, fails: []api.Code{api.NotReady},
		about: "200 if the node takes requests; otherwise 503 with the reason"}
	getMetrics = route{id: "getMetrics", method: "GET", path: "/metrics", media: textOnly,
		handle: (*Server).metrics, about: "the metrics of this node, for Prometheus"}
	createCode = jsonRoute((*Server).signInCode, route{id: "createSessionCode", method: "POST", path: "/v1/session/code",
		about: "make a code that works once, with which a browser gets a session: open / with it behind #"})
	createSession = jsonRoute((*Server).signIn,
		route{id: "createSession", method: "POST", path: "/v1/session", fails: []api.Code{api.NotSupported},
			about: "make a session, whose token is good on every node for a day, or until the session ends that asks; the request can have a code in place of a token"})
	getVersion = readRoute(api.Service.Version,
		route{id: "getVersion", method: "GET", path: "/v1/version", about: "the version of orch on this node"})
)

// Routes about jobs.
var (
	listJobs = jsonRoute((*Server).jobs, route{id: "listJobs", method: "GET", path: pathJobs,
		query: []string{"type", "status", "label", "project", "limit", "after", "wait"},
		about: "list jobs; filter with label=KEY or label=KEY=VALUE; with limit=N, the header Link has the next page"})
	createJob = storeRoute(api.Service.Submit, route{id: "createJob", method: "POST", path: pathJobs, query: []string{"dry_run"},
		fails: []api.Code{api.JobExists, api.VolumeDiffers, api.PortTaken, api.DomainTaken, api.SecretNotFound, api.Stale, api.KeyReused, api.NewerRelease},
		about: `create a job: {"name":"web","image":"nginx","replicas":3}`})
	getJob = jsonRoute((*Server).job, route{id: "getJob", method: "GET", path: pathJob, query: []string{"generation", "wait"},
		fails: []api.Code{api.JobNotFound, api.NewerRelease}, about: "one job; with generation=N, an earlier version of it"})
	getJobHistory = jsonRoute((*Server).history,
		route{id: "getJobHistory", method: "GET", path: "/v1/jobs/{name}/history", fails: jobErrors,
			about: "the versions of a job that this node knows"})
	putJob = storeRoute(api.Service.Put, route{id: "putJob", method: "PUT", path: pathJob, query: []string{"dry_run"},
		fails: []api.Code{api.VolumeDiffers, api.PortTaken, api.DomainTaken, api.SecretNotFound, api.Stale, api.KeyReused, api.NewerRelease},
		about: "create a job or replace its specification; If-Match and If-None-Match make it conditional"})
	removeJob = nameWriteRoute(api.Service.Remove,
		route{id: "removeJob", method: "DELETE", path: pathJob, query: []string{"force"}, fails: jobWriteErrors,
			about: "remove a job and stop its tasks; force=true kills them at once"})
	scaleJob = bodyWriteRoute(func(s api.Service, ctx context.Context, name string, in scaling, o api.WriteOptions) (api.Written, error) {
		return s.Scale(ctx, name, *in.Replicas, o)
	}, route{id: "scaleJob", method: "POST", path: "/v1/jobs/{name}/scale",
		fails: append(slices.Clone(jobWriteErrors), api.NotScalable, api.PortTaken), about: `set the number of replicas: {"replicas":5}`})
	stopJob = nameWriteRoute(api.Service.Stop, route{id: "stopJob", method: "POST", path: "/v1/jobs/{name}/stop", fails: jobWriteErrors,
		about: "stop the tasks of a job, and keep the job"})
	restartJob = nameWriteRoute(api.Service.Restart,
		route{id: "restartJob", method: "POST", path: "/v1/jobs/{name}/restart", fails: append(slices.Clone(jobWriteErrors), api.PortTaken),
			about: "start a stopped job, or replace the tasks of a running one"})
	listTasksOfJob = jsonRoute((*Server).tasksOfJob, route{id: "listTasksOfJob", method: "GET", path: "/v1/jobs/{name}/tasks",
		query: []string{"node", "state", "all", "wait"},
		fails: []api.Code{api.JobNotFound, api.NewerRelease}, about: "the tasks of one job"})
	waitJob = jsonRoute((*Server).waitJob,
		route{id: "waitJob", method: "GET", path: "/v1/jobs/{name}/wait", query: []string{"for", "timeout"},
			fails: []api.Code{api.JobNotFound, api.Invalid, api.NotReady}, about: "wait for a job; for=running|complete|gone, timeout=60s"})
)

// Routes about tasks and logs.
var (
	listTasks = jsonRoute((*Server).tasks,
		route{id: "listTasks", method: "GET", path: "/v1/tasks", query: []string{"job", "node", "state", "all", "wait"},
			fails: []api.Code{api.JobNotFound, api.NewerRelease},
			about: "list tasks; with all=true also those that have ended and are no longer needed"})
	getTask = nameRoute(api.Service.Task,
		route{id: "getTask", method: "GET", path: "/v1/tasks/{id}", query: []string{"wait"}, fails: taskErrors,
			about: "one task (web.3), or one attempt at it (web.3@2)"})
	getTaskLogs = route{id: "getTaskLogs", method: "GET", path: "/v1/tasks/{id}/logs",
		query: logQuery, media: textOrLines, out: api.LogEntry{},
		handle: (*Server).logsOfOne, fails: logErrors,
		about: "the logs of a task; tail=100|all, since and until=10m|RFC 3339|Unix time, stream=stdout,stderr, follow, timestamps, grep=TEXT"}
	getJobLogs = route{id: "getJobLogs", method: "GET", path: "/v1/jobs/{name}/logs",
		query: logQuery, media: textOrLines, out: api.LogEntry{},
		handle: (*Server).logsOfOne, fails: logErrors, about: "the logs of all tasks of a job, ordered by time"}
	getLogs = route{id: "getLogs", method: "GET", path: "/v1/logs",
		query: append([]string{"name", "project"}, logQuery...), media: textOrLines, out: api.LogEntry{},
		handle: (*Server).logsOfSeveral, fails: logErrors,
		about: "the logs of several jobs and tasks, ordered by time; name=web,db.0, or project=shop for all its jobs"}
	getTaskAuction = jsonRoute((*Server).auction,
		route{id: "getTaskAuction", method: "GET", path: "/v1/tasks/{id}/auction", query: []string{"n"},
			fails: append(slices.Clone(taskErrors), api.AuctionExpired, api.NodeUnreachable),
			about: "the latest auction for a task: which nodes bid, and which won; n=1 is the auction before that one"})
	restartTask = nameRoute(api.Service.RestartTask, route{id: "restartTask", method: "POST", path: "/v1/tasks/{id}/restart",
		fails: append(slices.Clone(taskErrors), api.NotRunning, api.NotReady, api.NodeUnreachable), about: "restart a task on its node"})
	moveTask = bodyRoute(api.Service.MoveTask, route{id: "moveTask", method: "POST", path: "/v1/tasks/{id}/move", optional: true,
		fails: slices.Concat(taskErrors, nodeWriteErrors, []api.Code{api.NotMovable, api.Stale, api.TableFull}),
		about: `move a task that is bound to the node with its data: {"node":"n2"}, which copies its named volumes, or {} if its node is lost. It starts with a whole copy if there is one, unless without_data is true`})
	execInTask = route{id: "execInTask", method: "POST", path: pathExec, in: api.Exec{}, media: textOrLines, out: api.ExecEntry{},
		handle: (*Server).exec, fails: execErrors,
		about: `run a command in a running task, or in the only one of a job: {"command":["ls","-l"]}; the answer is its output, and the trailer Orch-Exit-Code its exit code`}
	attachTask = route{id: "attachTask", method: "GET", path: pathExec, media: textOnly, status: http.StatusSwitchingProtocols,
		handle: (*Server).attach, fails: append(slices.Clone(execErrors), api.BadRequest),
		about: "a WebSocket that runs a command with input, a terminal and signals"}
	explainTask = jsonRoute((*Server).explain, route{id: "explainTask", method: "GET", path: "/v1/tasks/{id}/explain", fails: taskErrors,
		about: "why a task is on its node, or why it has none"})
	explainJob = jsonRoute((*Server).explain, route{id: "explainJob", method: "GET", path: "/v1/jobs/{name}/explain", fails: taskErrors,
		about: "why the tasks of a job are on their nodes, and why nodes refused the pending ones"})
)

// Routes about services.
var (
	listServices = jsonRoute((*Server).services, route{id: "listServices", method: "GET", path: "/v1/services", query: []string{"project"},
		about: "list services: the names by which tasks reach them, and which tasks take connections"})
	getService = nameRoute(api.Service.NamedService,
		route{id: "getService", method: "GET", path: "/v1/services/{name}", fails: []api.Code{api.JobNotFound, api.AmbiguousName},
			about: "one service: db, db.shop in the project shop, or the name of its job"})
)

// Routes about named volumes.
var (
	listVolumes = readRoute(api.Service.Volumes,
		route{id: "listVolumes", method: "GET", path: "/v1/volumes", fails: []api.Code{api.NotReady},
			about: "list named volumes, and the nodes that have them"})
	getVolume = nameRoute(api.Service.Volume, route{id: "getVolume", method: "GET", path: "/v1/volumes/{name}", fails: volumeErrors,
		about: "the copies of one named volume, first the one that tasks use"})
	createVolume = bodyRoute(func(s api.Service, ctx context.Context, _ string, v api.VolumeCreation) ([]api.VolumeCopy, error) {
		return s.CreateVolume(ctx, v)
	}, route{id: "createVolume", method: "POST", path: "/v1/volumes",
		fails: append(slices.Clone(nodeErrors), api.VolumeDiffers, api.VolumeNotFound,
			api.Invalid, api.NotReady, api.NodeUnreachable, api.Stale, api.TableFull),
		about: `make a named volume, or use one that the engine has: {"name":"pgdata","node":"n2"}; tasks that mount it run there. With from and at, it gets the data that the copies of another volume had then`})
	removeVolume = jsonRoute(func(s *Server, w http.ResponseWriter, r *http.Request) ([]api.VolumeCopy, error) {
		if err := readNoBody(w, r); err != nil {
			return nil, err
		}
		return s.cfg.Service.RemoveVolume(r.Context(), pathName(r), r.URL.Query().Get("node"))
	}, route{id: "removeVolume", method: "DELETE", path: "/v1/volumes/{name}", query: []string{"node"},
		fails: append(slices.Concat(volumeErrors, nodeErrors), api.VolumeInUse, api.NewerRelease, api.Stale, api.TableFull),
		about: "remove a named volume that no job uses, with its data; with node=n2, only there"})
	verifyVolume = route{id: "verifyVolume", method: "POST", path: "/v1/volumes/{name}/verify",
		query: []string{"node"}, media: linesOnly, out: api.Verification{},
		handle: (*Server).verifyVolume, fails: slices.Concat(volumeErrors, nodeErrors, []api.Code{api.NotSupported, api.TooMany}),
		about: "read the copies of a named volume against their checksums, and fetch again what differs; with node=n2, only there. The answer says how far each node is"}
)

// Routes about images.
var (
	pushImage = route{id: "pushImage", method: "POST", path: "/v1/images/push",
		in: api.ImagePush{}, media: linesOnly, out: api.ImageCopy{}, handle: (*Server).pushImage,
		fails: append(slices.Clone(nodeErrors), api.ImageNotFound, api.NotReady, api.TooMany),
		about: `hand an image of this node to others: {"image":"app:1","nodes":["n2"]}; without nodes, to all. The answer says how far each is`}
	loadImage = jsonRoute((*Server).loadImage,
		route{id: "loadImage", method: "POST", path: "/v1/images/load", query: []string{"image", "image_id"}, archive: true,
			fails: []api.Code{api.NotReady, api.TooMany},
			about: "give this node an image, which it removes once no job needs it; the body is what docker save writes for image_id, as application/x-tar"})
)

// Routes about nodes.
var (
	listNodes = jsonRoute((*Server).nodes,
		route{id: "listNodes", method: "GET", path: "/v1/nodes", query: []string{"status", "label", "wait"}, about: "list nodes"})
	getNode = nameRoute(api.Service.Node,
		route{id: "getNode", method: "GET", path: "/v1/nodes/{id}", query: []string{"wait"}, fails: nodeErrors,
			about: "one node, by id, prefix of an id, short id or name"})
	forgetNode = nameRoute(api.Service.RemoveNode, route{id: "forgetNode", method: "DELETE", path: "/v1/nodes/{id}",
		fails: append(slices.Clone(nodeErrors), api.NodeAlive, api.NotReady), about: "remove a dead node from the cluster"})
	drainNode = bodyRoute(api.Service.DrainNode,
		route{id: "drainNode", method: "POST", path: "/v1/nodes/{id}/drain", optional: true, status: 202, fails: nodeWriteErrors,
			about: `move the tasks of a node to other nodes and give it no new ones; with {"timeout":"1h"}, tasks that no other node has taken by then are stopped`})
	cordonNode = nameRoute(api.Service.CordonNode,
		route{id: "cordonNode", method: "POST", path: "/v1/nodes/{id}/cordon", fails: nodeWriteErrors,
			about: "give a node no new tasks; it keeps those that it has"})
	resumeNode = nameRoute(api.Service.ResumeNode,
		route{id: "resumeNode", method: "POST", path: "/v1/nodes/{id}/resume", fails: nodeWriteErrors,
			about: "let a drained or cordoned node take tasks again"})
	labelNode = bodyRoute(api.Service.LabelNode,
		route{id: "labelNode", method: "PATCH", path: "/v1/nodes/{id}/labels", fails: nodeWriteErrors,
			about: `set labels of a node: {"disk":"ssd","zone":null}; null removes a label that was set here`})
	listContainersOfNode = nameRoute(api.Service.NodeContainers,
		route{id: "listContainersOfNode", method: "GET", path: "/v1/nodes/{id}/containers", fails: nodeCallErrors,
			about: "the containers and processes of a node, as its drivers report them"})
	listComposeOfNode = nameRoute(api.Service.NodeCompose, route{id: "listComposeOfNode", method: "GET", path: "/v1/nodes/{id}/compose",
		fails: append(slices.Clone(nodeCallErrors), api.NotSupported),
		about: "the containers of docker compose on a node that run, or start again with its engine"})
	listUsage = readRoute(api.Service.Usage, route{id: "listUsage", method: "GET", path: "/v1/usage",
		about: "how much of their CPUs and memory the machines of the nodes use now"})
	getDigestOfNode = nameRoute(api.Service.NodeDigest,
		route{id: "getDigestOfNode", method: "GET", path: "/v1/nodes/{id}/digest", fails: nodeCallErrors,
			about: "the digest of a node's table; nodes with the same digest have the same table"})
	listNodesSeenByNode = nameRoute(api.Service.NodeView,
		route{id: "listNodesSeenByNode", method: "GET", path: "/v1/nodes/{id}/view", fails: nodeCallErrors,
			about: "list nodes, as the named node sees them"})
	listAsideOfNode = nameRoute(api.Service.NodeAsides,
		route{id: "listAsideOfNode", method: "GET", path: "/v1/nodes/{id}/aside", fails: nodeCallErrors,
			about: "the jobs that a node set aside when it came back after a long absence and the others did not know them"})
	restoreJob = bodyWriteRoute(api.Service.Restore,
		route{id: "restoreJob", method: "POST", path: "/v1/nodes/{id}/aside/restore", status: 201,
			fails: append(slices.Clone(nodeCallErrors), api.JobNotFound, api.JobExists, api.PortTaken,
				api.KeyReused), about: `restore a job that a node has set aside: {"job":"web"}`})
)

// Routes about the cluster.
var (
	getCluster = readRoute(api.Service.Cluster,
		route{id: "getCluster", method: "GET", path: "/v1/cluster", about: "the cluster as this node sees it"})
	// The token is in the body and not in the query, which proxies write to their logs.
	joinCluster = validRoute(api.Service.JoinCluster, route{id: "joinCluster", method: "POST", path: "/v1/cluster/join",
		fails: []api.Code{api.OtherCluster, api.JoinFailed, api.WrongToken, api.NotReady, api.NotSupported},
		about: `make this node join a cluster: {"token":"orch-join-1-…","peers":["HOST"]}; without the token, a member looks for its own cluster there`})
	rotateSecret = validRoute(api.Service.Rotate, route{id: "rotateSecret", method: "POST", path: "/v1/cluster/rotate", status: 202,
		fails: append(slices.Clone(nodeWriteErrors), api.NotSupported, api.Stale, api.Invalid, api.TokenNotFound),
		about: `give the cluster another secret, and put out the nodes that do not get it: {"without":["n3"]}`})
	getEvents = route{id: "getEvents", method: "GET", path: "/v1/events",
		query: []string{"since", "until", "after", "limit", "type", "job", "task", "node", "follow"},
		media: eventsOrLines, out: api.Event{}, handle: (*Server).events, fails: []api.Code{api.NotReady, api.TooMany},
		about: "a stream of events; since=10m, after=ID, type=task,node.failed; with follow=false it ends after the kept events, and with limit=500 it is a page of them"}
	leaveCluster = jsonRoute((*Server).leave,
		route{id: "leaveCluster", method: "POST", path: "/v1/cluster/leave", in: leaving{}, status: 202,
			fails: []api.Code{api.NotReady, api.RelayInUse}, about: `make this node leave the cluster for good: {"force":false}`})
)

// routes returns all routes, in the order of the page at /.
func routes() []route {
	return []route{
		getIndex, getOpenAPI, getHealth, getReady, getMetrics, getVersion.route, createCode.route, createSession.route,

		listJobs.route, createJob.route, getJob.route, getJobHistory.route, putJob.route, removeJob.route,
		scaleJob.route, stopJob.route, restartJob.route, listTasksOfJob.route, waitJob.route,

		listTasks.route, getTask.route, getTaskLogs, getJobLogs, getLogs, getTaskAuction.route,
		execInTask, attachTask, forwardPort, restartTask.route, moveTask.route, explainTask.route, explainJob.route,
		getStats.route, listMetricsTargets.route, getMetricsOfCluster, getMetricsOfNode,

		listServices.route, getService.route,

		listVolumes.route, getVolume.route, createVolume.route, removeVolume.route, verifyVolume,

		listSecrets.route, getSecret.route, setSecret.route, removeSecret.route,
		listTokens.route, createToken.route, removeToken.route,
		listDomains.route, renewDomain.route, getDomainSettings.route, setDomainSettings.route,
		listReceivers.route, addReceiver.route, removeReceiver.route, turnReceiverOn.route, turnReceiverOff.route, testReceiver.route,
		pushImage, loadImage.route, listMissingImages.route,

		listNodes.route, getNode.route, forgetNode.route, drainNode.route, cordonNode.route, resumeNode.route, labelNode.route,
		listUsage.route, listContainersOfNode.route, listComposeOfNode.route, getDigestOfNode.route,
		listNodesSeenByNode.route, listAsideOfNode.route, restoreJob.route,

		planRebalance.route, rebalance,

		listAlerts.route, dismissAlerts.route,

		getCluster.route, joinCluster.route, rotateSecret.route, getEvents, leaveCluster.route,
	}
}
