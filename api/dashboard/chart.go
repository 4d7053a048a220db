package dashboard

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard/lanes"
)

const (
	chartFollowsFor = 15 * time.Second // how long a chart grows while its repair makes no progress
	relatedWithin   = 30 * time.Second // incidents that begin this close together share a chart
	reclaimTime     = 2 * time.Second  // how long a node that has returned may take to reclaim its tasks

	maxLabelledBars = 32  // more bars get thin rows
	maxChartedTasks = 100 // of those that the incidents hit
	maxLaneName     = 12  // characters
	maxAxisSeconds  = 300 // a longer axis counts minutes
)

// A repairChart shows how the tasks of an incident moved.
type repairChart struct {
	Of        *incident // the first of the incidents
	SVG       template.HTML
	Height    int
	Legend    []badge // the kinds of shaded periods
	OnlyHit   bool    // the other tasks and their nodes are left out
	Omitted   int     // how many tasks that were hit are left out too
	IsGrowing bool    // the chart ends now, so its view is renewed every second
	IsNarrow  bool    // all names of nodes are short

	incidents []*incident
}

// Shows reports whether the chart has an incident.
func (c *repairChart) Shows(in *incident) bool { return slices.Contains(c.incidents, in) }

// HasChart reports whether there is anything to draw for the incident.
func (in *incident) HasChart() bool { return !in.IsPartial && len(in.victims) > 0 }

// chart draws an incident together with those that began at about the same time.
func (r *replay) chart(of *incident, colours jobColours) *repairChart {
	related := slices.DeleteFunc(slices.Clone(r.incidents), func(in *incident) bool {
		return !in.HasChart() || in.Noticed.Sub(of.Noticed).Abs() > relatedWithin
	})
	out := &repairChart{Of: related[0], incidents: related}
	at := func(t time.Time) float64 { return cmp.Or(t, r.now).Sub(out.Of.Noticed).Seconds() }

	// The margins leave space for the labels of the old bars and of the new ones.
	length := max(1, at(r.chartEnd(related)))
	c := lanes.Chart{From: -0.3 * length, To: 1.35 * length, Ticks: 7, RowHeight: 18}
	out.IsGrowing = at(r.now) < c.To && length < relatedWithin.Seconds()
	c.To = min(c.To, max(1, at(r.now)))

	unit := "s"
	if c.To > maxAxisSeconds {
		unit, c.TickUnit = "min", 60
	}
	c.TickLabel = func(n float64) string { return fmt.Sprintf("%.4g %s", n, unit) }

	isHit := map[taskKey]bool{}
	for _, in := range related {
		for _, s := range in.victims {
			if len(isHit) < maxChartedTasks {
				isHit[s.task] = true
			} else if !isHit[s.task] {
				out.Omitted++
			}
		}
	}

	stays := slices.DeleteFunc(slices.Clone(r.stays), func(s *stay) bool { return at(s.until) < c.From || at(s.from) > c.To })
	if len(stays) > maxLabelledBars {
		out.OnlyHit = true
		stays = slices.DeleteFunc(stays, func(s *stay) bool { return !isHit[s.task] })
	}

	names := map[string]string{}
	for _, s := range stays {
		names[string(s.node)] = r.names[s.node]
		bar := lanes.Bar{
			Node: string(s.node), Task: s.task.id, From: at(s.from), To: at(s.until),
			Colour: lanes.Colours[colours[s.job]], Faint: !isHit[s.task], Title: s.task.id + " on " + r.names[s.node],
		}
		bar.Startup = min(at(s.ready), bar.To) - bar.From
		if len(stays) <= maxLabelledBars {
			bar.Label = s.label()
		} else {
			c.RowHeight = 6
		}
		c.Bars = append(c.Bars, bar)

		if old := s.previous; old != nil && old.node != s.node {
			c.Moves = append(c.Moves, lanes.Move{At: bar.From, Task: bar.Task, From: string(old.node), To: bar.Node})
		}
	}
	c.Lanes = lanesOf(names)
	c.Outages = r.outages(at)
	out.Legend = legendOf(c)

	svg, height := c.Draw()
	out.SVG = template.HTML(svg) // the chart escapes its texts
	out.Height = height
	out.IsNarrow = !slices.ContainsFunc(c.Lanes, func(l lanes.Lane) bool { return len(l.Name) > 4 })
	return out
}

// chartEnd returns the last time that the chart of some incidents must show.
func (r *replay) chartEnd(incidents []*incident) (end time.Time) {
	for _, in := range incidents {
		end = latest(end, in.lastChange())
		if in.Back.Sub(in.Noticed) < relatedWithin {
			end = latest(end, in.Back.Add(reclaimTime))
		}

		isUnderWay := len(in.Down) > 0 || in.IsSuspected()
		if isUnderWay && r.now.Sub(in.lastChange()) < chartFollowsFor {
			return r.now
		}
	}
	return end
}

// label returns the text in the bar of a stay.
func (s *stay) label() string {
	name := chip(api.Task{ID: s.task.id, Job: s.job, Node: s.node})
	if s.previous == nil || s.previous.hitBy == nil || s.previous.node == s.node {
		return name
	}

	in := s.previous.hitBy
	wasSuspected := in.Failed.IsZero() || in.Failed.Sub(s.from) > time.Second
	if in.firstSign != api.EventNodeFailed && wasSuspected {
		return name + " (spare)"
	}
	return name
}

// suspicions has the label for the period that each event begins.
var suspicions = map[api.EventType]string{
	api.EventNodeSilent: "silent", api.EventNodeRestarting: "shut down", api.EventAlarmDriver: "driver down",
}

// outages returns the periods in which nodes were suspected or dead. At converts a time for the
// chart, and takes zero for now.
func (r *replay) outages(at func(time.Time) float64) (all []lanes.Outage) {
	for _, in := range r.incidents {
		node := string(in.Node)
		if label, wasSuspected := suspicions[in.firstSign]; wasSuspected {
			until := cmp.Or(in.Failed, in.Back)
			all = append(all, lanes.Outage{Node: node, From: at(in.Noticed), To: at(until), Label: label, Class: "wait"})
		}
		if !in.Failed.IsZero() {
			all = append(all, lanes.Outage{Node: node, From: at(in.Failed), To: at(in.Back), Label: api.NodeFailed.Word(), Class: "bad"})
		}
	}
	return all
}

// legendOf returns each kind of outage that a chart shows.
func legendOf(c lanes.Chart) (all []badge) {
	for _, o := range c.Outages {
		key := badge{o.Class, o.Label}
		if o.To > c.From && o.From < c.To && !slices.Contains(all, key) {
			all = append(all, key)
		}
	}
	return all
}

// lanesOf returns a lane for each node, sorted by name. Long names lose their middle, because hosts
// tend to differ at either end.
func lanesOf(names map[string]string) (all []lanes.Lane) {
	byName := func(a, b string) int { return cmp.Or(compareNames(names[a], names[b]), cmp.Compare(a, b)) }
	for _, node := range slices.SortedFunc(maps.Keys(names), byName) {
		name := []rune(names[node])
		if len(name) > maxLaneName {
			name = slices.Replace(name, maxLaneName/2, len(name)-maxLaneName/2+1, '…')
		}
		all = append(all, lanes.Lane{Node: node, Name: string(name)})
	}
	return all
}
