package results

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api/dashboard/lanes"
)

// The layout of the charts of a run.
const (
	chartWidth = 960
	chartLeft  = 60
	countsTop  = 62
	countsHigh = 130
	barsHigh   = 70
	titleHigh  = 36 // the gap above a panel, which holds its title
	rowHigh    = 9
)

// Chart draws a run: how many tasks ran and should have, and on which nodes they were. Faults are shaded.
func (r Run) Chart() string {
	t := timelineOf(r.Events)
	if t.to <= t.from {
		return newDrawing(chartWidth, 10).String()
	}
	lanesTop := float64(countsTop + countsHigh + titleHigh)
	if len(t.requests) > 0 {
		lanesTop += 2 * (barsHigh + titleHigh)
	}
	lanesSVG, lanesHigh := t.lanes().Draw()
	high := lanesTop + float64(lanesHigh-lanes.AxisHeight)
	d := newDrawing(chartWidth, high+46)
	x := scale{t.from, t.to, chartLeft, chartWidth - chartLeft - 20}
	lines := 0
	for _, f := range t.faults {
		if f.to < t.from || f.from > t.to {
			continue
		}
		d.b.WriteString(`<g fill-opacity="0.35">`)
		d.rect(x.at(f.from), 40, x.at(f.to)-x.at(f.from), high-40, shading, f.text)
		d.b.WriteString("</g>\n")
		d.line(x.at(f.from), 40, x.at(f.from), high, orange, 1)
		d.text(math.Min(x.at(f.from)+3, chartWidth-200), 14+float64(lines%2)*14, "start", f.text, `font-size="11" fill="`+orange+`"`)
		lines++
	}
	t.drawCounts(d, x)
	t.drawRequests(d, x)
	d.title(lanesTop, "Tasks on each node")
	fmt.Fprintf(&d.b, "<svg x=\"%s\" y=\"%s\" width=\"%s\" height=\"%d\" overflow=\"visible\">\n%s</svg>\n",
		num(x.start), num(lanesTop), num(x.length), lanesHigh, lanesSVG)
	d.text(chartLeft, high+38, "start", conditionsOf(r).String(), footnote)
	return d.String()
}

// title writes the title of the panel that starts at top.
func (d *drawing) title(top float64, text string) {
	d.text(chartLeft, top-9, "start", text, `font-size="11" font-weight="bold"`)
}

// grid draws the horizontal lines of a panel, with their values.
func (d *drawing) grid(y scale, unit string) {
	for _, v := range y.ticks(4) {
		if unit != "" || v == math.Trunc(v) {
			d.line(chartLeft, y.at(v), chartWidth-20, y.at(v), faint, 0.5)
			d.text(chartLeft-6, y.at(v)+4, "end", Show(v, unit), `font-size="10"`)
		}
	}
}

// drawRequests draws a panel of the failed requests and one of the slowest, if the run had visitors.
func (t timeline) drawRequests(d *drawing, x scale) {
	if len(t.requests) == 0 {
		return
	}

	top := float64(countsTop + countsHigh + titleHigh)
	total := sumRequests(t.requests)
	d.title(top, fmt.Sprintf("Failed requests, by the time they were sent (%d of %d)", total.Failed, total.Requests))
	t.drawBars(d, x, top, "", func(e Event) float64 { return float64(e.Failed) })

	top += barsHigh + titleHigh
	d.title(top, "Slowest request, by the time it was sent")
	t.drawBars(d, x, top, "s", func(e Event) float64 { return e.Slowest })
}

// drawBars draws a bar for each interval of requests.
func (t timeline) drawBars(d *drawing, x scale, top float64, unit string, value func(Event) float64) {
	largest := 0.0
	for _, e := range t.requests {
		largest = max(largest, value(e))
	}
	y := scale{0, cmp.Or(largest, 1) * 1.08, top + barsHigh, -barsHigh}
	d.grid(y, unit)

	for _, e := range t.requests {
		v := value(e)
		width := x.at(e.At+requestInterval) - x.at(e.At)
		d.rect(x.at(e.At), y.at(v), width-1, y.at(0)-y.at(v), blue, e.Job+": "+Show(v, unit)+" "+e.Text)
	}
}

// drawCounts draws running against wanted tasks.
func (t timeline) drawCounts(d *drawing, x scale) {
	most := 1
	for _, c := range t.counts {
		most = max(most, c.wanted, c.running)
	}
	y := scale{0, float64(most) * 1.08, countsTop + countsHigh, -countsHigh}
	d.title(countsTop, "Tasks running (blue) and wanted (dashed)")
	d.grid(y, "")
	steps := func(value func(count) int) string {
		var path strings.Builder
		for i, c := range t.counts {
			if i+1 < len(t.counts) && t.counts[i+1].at < t.from {
				continue
			}
			end := t.to
			if i+1 < len(t.counts) {
				end = t.counts[i+1].at
			}
			if c.at <= t.to {
				fmt.Fprintf(&path, "L%s %sL%s %s", num(x.at(c.at)),
					num(y.at(float64(value(c)))), num(x.at(end)), num(y.at(float64(value(c)))))
			}
		}
		return "M" + strings.TrimPrefix(path.String(), "L")
	}
	fmt.Fprintf(&d.b, "<path d=\"%s\" fill=\"none\" stroke=\"%s\" stroke-dasharray=\"5 3\"/>\n",
		steps(func(c count) int { return c.wanted }), ink)
	fmt.Fprintf(&d.b, "<path d=\"%s\" fill=\"none\" stroke=\"%s\" stroke-width=\"2.2\"/>\n",
		steps(func(c count) int { return c.running }), blue)
}

// lanes returns the chart of the nodes with their tasks. Its axis counts from the first fault.
func (t timeline) lanes() lanes.Chart {
	c := lanes.Chart{From: t.from, To: t.to, Zero: t.from, Ticks: 8, RowHeight: rowHigh, Moves: t.moves}
	c.TickLabel = func(seconds float64) string { return Show(seconds, "s") }
	if len(t.faults) > 0 {
		c.Zero = t.faults[0].from
	}
	for _, n := range t.nodes {
		c.Lanes = append(c.Lanes, lanes.Lane{Node: n, Name: n})
	}

	var tasks []string
	for _, s := range t.stays {
		tasks = append(tasks, s.Task)
	}
	slices.Sort(tasks)
	tasks = slices.Compact(tasks)

	for _, s := range t.stays {
		bar := *s
		bar.Colour = lanes.Colours[slices.Index(tasks, s.Task)%len(lanes.Colours)]
		bar.Title = s.Task + " on " + s.Node
		c.Bars = append(c.Bars, bar)
	}
	return c
}
