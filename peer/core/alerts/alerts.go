// Package alerts determines which problems need a person's attention.
//
// [List] builds the list that is shown by commands, the dashboard, metrics and notifications. It has two sources. The world snapshot
// provides the table and gossip. Anything that only one node can see, such as a port that it cannot open, is a [Condition] in that node's
// report. Reports bypass the table, because the reporting node's disk may be full.
//
// A [History] adds problems that only show over time: flapping alerts, and services that stay down without a known cause.
//
// The alarms of the API and the alarm events come from the same detection as their alerts: see [Alarm].
//
// Nothing here does I/O or reads a clock.
//
// # Terms
//
// An outage is a period in which a service has no ready task. A report has all conditions of one node.
package alerts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Input is the data from which alerts are computed.
type Input struct {
	World *world.World
	// Reports holds the latest conditions of each node, including this one. An unreachable node keeps its last report. A node that has
	// never reported has no entry.
	Reports map[api.NodeID][]Condition
	// Domains holds the status of each site. Its reasons cover only problems with certificates and access rules.
	Domains []api.DomainStatus
	// Previous is what List last returned, or nil.
	Previous []api.Alert
	// HasLostContact says that no member responds to this node's gossip, including those that still count as alive.
	HasLostContact bool

	watched []*record.Job // the jobs on the [Watchlist], or nil to examine all
}

// List returns the current alerts in the order that [api.Service.Alerts] specifies. The result is never nil. An alert that was in the
// previous list keeps its start time, and an alert with an unknown start time starts now.
func List(in Input) []api.Alert {
	return dateAndSort(in, currentAlerts(in, unreachableNodes(in), Events(in)))
}

// currentAlerts returns the alerts that follow from the current state alone, without history. The result is unordered and never nil.
func currentAlerts(in Input, unreachable blockedWorkByNode, events []Event) []api.Alert {
	all := []api.Alert{}
	all = append(all, nodeAlerts(in, unreachable)...)
	all = append(all, receiverAlerts(in.World)...)
	all = append(all, addressAlerts(in)...)
	all = append(all, domainAlerts(in)...)
	all = append(all, projectAlerts(in)...)

	// Job alerts are dropped if they only repeat the alert about an unreachable node.
	jobAlerts := withFailingRequests(in, jobAndDataAlerts(in, events))
	jobAlerts = withFailingTasks(in, jobAlerts)
	jobAlerts = slices.DeleteFunc(jobAlerts, func(alert api.Alert) bool { return unreachable.covers(in.World, alert) })
	return append(all, mergeWaitingJobs(in.World, jobAlerts)...)
}

// dateAndSort sets the start time of each alert and sorts the alerts in place. An alert that was in the previous list keeps its start time.
// A missing or future start time becomes the current time.
func dateAndSort(in Input, all []api.Alert) []api.Alert {
	previousStart := make(map[string]time.Time, len(in.Previous))
	for _, alert := range in.Previous {
		previousStart[alert.ID] = alert.Since
	}

	for i := range all {
		alert := &all[i]
		if since, ok := previousStart[alert.ID]; ok {
			alert.Since = since
		}
		if alert.Since.IsZero() || alert.Since.After(in.World.Now) {
			alert.Since = in.World.Now
		}
		alert.Since = alert.Since.UTC().Truncate(time.Second)
	}

	slices.SortStableFunc(all, compareAlerts)
	return all
}

// compareAlerts orders alerts by section, then by subject, then by id.
func compareAlerts(a, b api.Alert) int {
	// The found-data alerts of a volume are already ordered newest first. Ignore the ids to keep that order.
	if a.Kind == api.AlertDataFound && b.Kind == api.AlertDataFound {
		return cmp.Compare(a.About, b.About)
	}

	return cmp.Or(
		cmp.Compare(sortRank(a.Kind), sortRank(b.Kind)),
		cmp.Compare(a.About, b.About),
		cmp.Compare(a.ID, b.ID),
	)
}

// containsID reports whether the list has an alert with the given id.
func containsID(list []api.Alert, id string) bool {
	return slices.ContainsFunc(list, func(alert api.Alert) bool { return alert.ID == id })
}

// indexOfKind returns the index of the first alert of the given kind, or -1.
func indexOfKind(list []api.Alert, kind api.AlertKind) int {
	return slices.IndexFunc(list, func(alert api.Alert) bool { return alert.Kind == kind })
}

// sortRank returns the sort rank of an alert kind. Alerts about nodes come first, then data, then jobs.
func sortRank(kind api.AlertKind) int {
	switch kind {
	case api.AlertOtherSecret:
		// A wrong cluster secret causes all other alerts on that node, so it goes at the top.
		return -1
	case api.AlertCopyOld, api.AlertCopyDamaged, api.AlertCopyMissing, api.AlertDataSetAside, api.AlertDataFound,
		api.AlertDataLeft, api.AlertCopyBlocked, api.AlertMoveStuck, api.AlertFailedOver, api.AlertDataNotCopied, api.AlertSecondWriter,
		api.AlertDeleteFailed:
		return 1
	case api.AlertTaskUnserved, api.AlertTaskUnhealthy, api.AlertTaskCrashing, api.AlertUpdateStuck, api.AlertRolledBack,
		api.AlertChangeLost, api.AlertCreatedTwice, api.AlertTaskMisplaced, api.AlertNotApart,
		api.AlertRunFailed, api.AlertRunMissed, api.AlertImageMissing, api.AlertCertificateMissing, api.AlertCertificateLate,
		api.AlertCertificateStaging, api.AlertConnectionsRefused, api.AlertBetweenReleases, api.AlertCanaryWaiting,
		api.AlertServiceDown, api.AlertDomainFailing, api.AlertDomainLocked, api.AlertTaskTwice, api.AlertRunSlow,
		api.AlertTaskPreempted, api.AlertQueueStuck, api.AlertAutoscaleStuck, api.AlertImageNotCopied, api.AlertImageStale:
		return 2
	}
	return 0
}

// ID builds an alert id, such as "port_closed/Je13fT97/443". The parts distinguish alerts of the same kind. They must be identical on all
// nodes and must not change while the alert lasts.
func ID(kind api.AlertKind, parts ...string) string {
	return strings.Join(append([]string{string(kind)}, parts...), "/")
}
