package rest

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A section is some routes that follow each other on the page at /.
type section struct {
	position int
	routes   []route
}

// sections has all routes, by position. It changes only while the package is initialized.
var sections []section

// A declaration is a route or a routeTo.
type declaration interface{ untyped() route }

func (rt route) untyped() route { return rt }

// register gives every Server these routes. The file that declares them calls it from init. The position only orders
// the page at /, lowest first, and need not be unique.
func register(position int, declared ...declaration) {
	s := section{position: position}
	for _, d := range declared {
		s.routes = append(s.routes, d.untyped())
	}
	sections = append(sections, s)
	slices.SortStableFunc(sections, func(a, b section) int { return cmp.Compare(a.position, b.position) })
}

// routes returns all routes, in the order of the page at /.
func routes() []route {
	var all []route
	for _, s := range sections {
		all = append(all, s.routes...)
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
	logErrors       = append(slices.Clone(taskErrors), api.NodeUnreachable, api.NotReady, api.TooLarge, api.TooMany)
	execErrors      = append(slices.Clone(taskErrors), api.NotRunning, api.AmbiguousName, api.NodeUnreachable, api.NotReady, api.TooMany)
	nodeErrors      = []api.Code{api.NodeNotFound, api.AmbiguousName}
	nodeCallErrors  = append(slices.Clone(nodeErrors), api.NodeUnreachable) // the named node has to answer
	nodeWriteErrors = append(slices.Clone(nodeCallErrors), api.NotReady)
	jobWriteErrors  = []api.Code{api.JobNotFound, api.Stale, api.KeyReused, api.Invalid, api.NewerRelease}
)
