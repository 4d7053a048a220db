package rest

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// routeTable lists all routes in the order of the index page. Each route is declared in its feature's file.
var routeTable = []declaration{
	// The agent and its sessions.
	getIndex, getOpenAPI, getHealth, getReady, getMetrics, getVersion,
	createCode, createSession,

	// Jobs and tasks.
	listJobs, createJob, getJob, getJobHistory, putJob, removeJob, scaleJob, stopJob, restartJob,
	planJob, listTasksOfJob, waitJob,
	listTasks, getTask,
	getTaskLogs, getJobLogs, getLogs,
	getTaskAuction,
	execInTask,
	attachTask,
	forwardPort,
	restartTask, moveTask,
	explainTask, explainJob,

	// Resource usage and metrics.
	getStats,
	listMetricsTargets, getMetricsOfCluster, getMetricsOfNode,

	// Services, storage and credentials.
	listServices, getService,
	listVolumes, getVolume, createVolume, removeVolume, verifyVolume, exportVolume, importVolume,
	listCompleteVolumes, planVolumeDeletion, listDeletedVolumes, purgeVolume,
	preparePath,
	listSecrets, getSecret, createSecret, setSecret, sendValue, removeSecret,
	listTokens, createToken, removeToken,

	// Networking.
	listDomains, renewDomain, getDomainSettings, setDomainSettings,
	listNetworks, getIsolation, setIsolation,
	getRequestLog, getRequestLogSettings, setRequestLogSettings,
	listAddresses, addAddress, removeAddress,

	// Notifications.
	listReceivers, addReceiver, removeReceiver, turnReceiverOn, turnReceiverOff, testReceiver,

	// Releases and images.
	listReleases, lockProject, beginRelease, endRelease,
	rollBackJob, rollBackProject,
	listImages, listOutdatedImages,
	pushImage, loadImage, countImageLayers, listMissingImages,

	// Nodes and the cluster.
	listNodes, getNode, forgetNode, drainNode, cordonNode, resumeNode, labelNode, listUsage,
	listContainersOfNode, listComposeOfNode, getDigestOfNode, listNodesSeenByNode, listAsideOfNode, restoreJob,
	planRebalance, rebalance,
	getLossOfNode, listRiskyLosses,
	listAlerts, dismissAlerts,
	getCluster, joinCluster, rotateSecret,
	getEvents,
	leaveCluster,
}

// A declaration is a route or a routeTo.
type declaration interface{ untyped() route }

func (rt route) untyped() route { return rt }

// routes returns the routes of routeTable without their response types.
func routes() []route {
	all := make([]route, len(routeTable))
	for i, declared := range routeTable {
		all[i] = declared.untyped()
	}
	return all
}

// Paths that several files need.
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

// Errors that several routes have in common.
var (
	jobErrors       = []api.Code{api.JobNotFound}
	volumeErrors    = []api.Code{api.VolumeNotFound, api.NotReady}
	taskErrors      = []api.Code{api.TaskNotFound, api.JobNotFound, api.Invalid}
	logErrors       = append(slices.Clone(taskErrors), api.LogsMissing, api.NodeUnreachable, api.NotReady, api.TooLarge, api.TooMany)
	execErrors      = append(slices.Clone(taskErrors), api.NotRunning, api.AmbiguousName, api.NodeUnreachable, api.NotReady, api.TooMany)
	nodeErrors      = []api.Code{api.NodeNotFound, api.AmbiguousName}
	nodeCallErrors  = append(slices.Clone(nodeErrors), api.NodeUnreachable) // the named node has to answer
	nodeWriteErrors = append(slices.Clone(nodeCallErrors), api.NotReady)
	jobWriteErrors  = []api.Code{api.JobNotFound, api.Stale, api.KeyReused, api.Invalid, api.NewerRelease}
)
