// Package alerts says what needs a person's attention.
//
// [List] makes the one list that commands, the dashboard, metrics and messages show. It has two sources. The world has what the table
// and gossip say. What only one node can see, such as a port that it cannot open, is a [Condition] in that node's report. Reports do
// not go through the table, since the disk of their node may be full.
//
// A [History] adds what only time shows: that an alert comes and goes, or that a service stays down for no known cause.
//
// The alarms of the API and the alarm events come from the same detection as their alerts: see [Alarm].
//
// Nothing here does I/O or reads a clock.
//
// # Terms
//
// An outage is a period in which a service has no ready task. A spell is one continuous period of a fault that flaps. A report has all
// conditions of one node.
package alerts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Input is what alerts are made of.
type Input struct {
	World *world.World
	// Reports has the latest conditions of each node, this one included. Those of a node that does not answer stay as they were. A
	// node that has never reported, as one of an earlier release, has no entry.
	Reports map[api.NodeID][]Condition
	// Domains has the sites of the cluster, each with only what is wrong with its certificate and its guards as the reason.
	Domains []api.DomainStatus
	// Before is the previous result of List, or nil.
	Before []api.Alert
}

// List returns what needs attention, in the order of [api.Alerter], and never nil. An alert that is also in in.Before keeps the Since that
// it has there. One whose beginning nobody knows begins now.
func List(in Input) []api.Alert {
	return arrange(in, present(in, awayNodes(in), Events(in)))
}

// present returns the alerts that this instant shows, in any order, and never nil.
func present(in Input, away absences, events []Event) []api.Alert {
	all := append([]api.Alert{}, aboutNodes(in, away)...)
	all = append(all, slices.Concat(aboutReceivers(in.World), aboutAddresses(in), aboutDomains(in), aboutProjects(in.World))...)
	ofJobs := withFailingRequests(in, aboutJobsAndData(in, events))
	ofJobs = slices.DeleteFunc(ofJobs, func(a api.Alert) bool { return away.covers(in.World, a) })
	return append(all, mergeWaitingJobs(in.World, ofJobs)...)
}

// arrange gives each of all its beginning, and sorts them.
func arrange(in Input, all []api.Alert) []api.Alert {
	began := make(map[string]time.Time, len(in.Before))
	for _, a := range in.Before {
		began[a.ID] = a.Since
	}

	for i := range all {
		a := &all[i]
		if since, ok := began[a.ID]; ok {
			a.Since = since
		}
		if a.Since.IsZero() || a.Since.After(in.World.Now) {
			a.Since = in.World.Now
		}
		a.Since = a.Since.UTC().Truncate(time.Second)
	}

	slices.SortStableFunc(all, func(a, b api.Alert) int {
		if a.Kind == api.AlertDataFound && b.Kind == a.Kind { // the newest data of a volume stay first
			return cmp.Compare(a.About, b.About)
		}
		return cmp.Or(cmp.Compare(section(a.Kind), section(b.Kind)), cmp.Compare(a.About, b.About), cmp.Compare(a.ID, b.ID))
	})
	return all
}

// section returns the place of a kind in the list: first nodes, then data, then jobs.
func section(kind api.AlertKind) int {
	switch kind {
	case api.AlertOtherSecret: // the cause of all others that such a node has
		return -1
	case api.AlertCopyOld, api.AlertCopyDamaged, api.AlertCopyMissing, api.AlertDataSetAside, api.AlertDataFound,
		api.AlertDataLeft, api.AlertCopyBlocked, api.AlertMoveStuck, api.AlertFailedOver, api.AlertDataNotCopied:
		return 1
	case api.AlertTaskUnserved, api.AlertTaskUnhealthy, api.AlertTaskCrashing, api.AlertUpdateStuck, api.AlertRolledBack,
		api.AlertRunFailed, api.AlertRunMissed, api.AlertImageMissing, api.AlertCertificateMissing, api.AlertCertificateLate,
		api.AlertCertificateStaging, api.AlertConnectionsRefused, api.AlertBetweenReleases, api.AlertCanaryWaiting,
		api.AlertServiceDown, api.AlertDomainFailing, api.AlertDomainLocked, api.AlertTaskTwice, api.AlertRunSlow,
		api.AlertTaskPreempted, api.AlertQueueStuck:
		return 2
	}
	return 0
}

// ID returns the id of an alert, such as "port_closed/Je13fT97/443". The parts tell it from others of its kind. They have to be the same
// on all nodes, and for as long as the alert lasts.
func ID(kind api.AlertKind, parts ...string) string {
	return strings.Join(append([]string{string(kind)}, parts...), "/")
}
