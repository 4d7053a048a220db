// Package lanes draws where tasks ran over time: a lane for each node, a bar for each instance of a
// task, and a line for each move. The dashboard and the lab's report both show this chart.
//
// Horizontal positions are percentages, so a chart fills the SVG element around it without scaling
// its text. The names of the nodes are to the left of that element, whose overflow must be visible.
package lanes

import (
	"cmp"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"unicode"
)

// Colours tell tasks or jobs apart. All are between green and violet, because red and orange stand for faults, and the pale shading
// of a fault looks like pink, brown or yellow.
var Colours = []string{
	"#2fbfae", "#5050c8", "#23874f", "#56c2f0", "#8496a8", "#3d7fe0", "#1c7f94", "#7cbf3f", "#9468e0",
}

// The layout, in pixels.
const (
	laneGap   = 8
	minHeight = 18 // of a lane, so that its name fits
)

// AxisHeight is the part of a chart's height that is below the lanes.
const AxisHeight = 22

// A Chart shows the time between From and To. All times are in seconds.
type Chart struct {
	From, To  float64
	Zero      float64 // the time from which the axis counts
	Ticks     int     // the approximate number of marks on the axis
	TickUnit  float64 // the seconds in a unit of the axis; 0 means 1
	TickLabel func(units float64) string
	RowHeight int

	Lanes   []Lane
	Bars    []Bar
	Moves   []Move
	Outages []Outage
}

// A Lane is a node. The other parts of a chart refer to it by Node.
type Lane struct{ Node, Name string }

// A Bar is the time in which an instance of a task was on a node.
type Bar struct {
	Node, Task string
	From, To   float64
	Startup    float64 // how long the instance took to start; that part is only outlined
	Colour     string
	Title      string // the tooltip
	Label      string // the text in the bar, if any
	Faint      bool   // the bar is only context

	top int
}

// A Move is a task that starts on another node than before.
type Move struct {
	At             float64
	Task, From, To string
}

// An Outage is a shaded period in the lane of a node.
type Outage struct {
	Node     string
	From, To float64
	Label    string // only a tooltip, because the period may be too short for any text
	Class    string // the CSS class that colours it
}

// A drawing is a chart whose SVG is being written.
type drawing struct {
	Chart
	svg   strings.Builder
	names map[string]string // by node
	bars  map[string][]Bar  // by node, in the order of their beginnings
}

// Draw returns the chart's SVG elements, and their height in pixels. It escapes all texts.
func (c Chart) Draw() (svg string, height int) {
	d := drawing{Chart: c, names: map[string]string{}, bars: map[string][]Bar{}}
	for _, bar := range c.Bars {
		if bar.To >= c.From && bar.From <= c.To {
			d.bars[bar.Node] = append(d.bars[bar.Node], bar)
		}
	}

	for _, lane := range c.Lanes {
		d.names[lane.Node] = lane.Name
		height += d.lane(lane, height)
	}
	for _, move := range c.Moves {
		d.move(move, height)
	}

	d.rule(height)
	unit := cmp.Or(c.TickUnit, 1)
	for _, tick := range Ticks((c.From-c.Zero)/unit, (c.To-c.Zero)/unit, c.Ticks) {
		x := d.x(tick*unit + c.Zero)
		d.printf(`<line x1="%s" x2="%[1]s" y1="%d" y2="%d" stroke="currentColor"/>`, x, height, height+4)
		d.printf(`<text class="tick" x="%s" y="%d" text-anchor="middle" font-size="10">%s</text>`, x, height+17, c.TickLabel(tick))
	}
	return d.svg.String(), height + AxisHeight
}

// lane draws a node with its outages and bars, and returns the height of the lane.
func (d *drawing) lane(lane Lane, top int) (height int) {
	bars := d.bars[lane.Node]
	slices.SortStableFunc(bars, func(a, b Bar) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Task, b.Task)) })

	// Each bar takes the first row that is free. A label needs a new row, because it may be longer than its bar.
	var freeAt []float64
	for i, bar := range bars {
		row := slices.IndexFunc(freeAt, func(at float64) bool { return at <= bar.From })
		if row < 0 || bar.Label != "" {
			row = len(freeAt)
			freeAt = append(freeAt, 0)
		}
		freeAt[row] = bar.To
		bars[i].top = top + laneGap/2 + row*d.RowHeight + 1
	}
	height = max(len(freeAt)*d.RowHeight, minHeight) + laneGap

	d.rule(top)
	d.printf(`<text x="-8" y="%d" text-anchor="end">%s</text>`, top+height/2+4, lane.Name)
	for _, o := range d.Outages {
		if o.Node == lane.Node && o.To > d.From && o.From < d.To {
			d.beginBox("outage "+o.Class, o.From, o.To, top+1, height-1, lane.Name+": "+o.Label)
			d.printf(`<rect width="100%%" height="100%%" fill-opacity="0.12"/><rect width="1.5" height="100%%"/></svg>`)
		}
	}
	for _, bar := range bars {
		d.bar(bar)
	}
	return height
}

func (d *drawing) bar(bar Bar) {
	height := d.RowHeight - 2
	started := bar.From + bar.Startup
	if bar.Startup > 0 && started > d.From {
		d.printf(`<rect x="%s" y="%d.5" width="%s" height="%d" fill="none" stroke="%s"/>`,
			d.x(bar.From), bar.top, d.width(bar.From, started), height-1, bar.Colour)
	}

	class := "stay"
	if bar.Faint {
		class += " faint"
	}
	d.printf(`<rect class="%s" x="%s" y="%d" width="%s" height="%d" fill="%s"><title>%s</title></rect>`,
		class, d.x(started), bar.top, d.width(started, bar.To), height, bar.Colour, bar.Title)

	// The label extends to the side that has more space.
	switch {
	case bar.Label == "":
	case d.width(bar.From, d.To) >= d.width(d.From, bar.To):
		d.beginBox("label", bar.From, d.To, bar.top, height, bar.Title)
		d.printf(`<text x="6" y="%d">%s</text></svg>`, height/2+4, bar.Label)
	default:
		d.beginBox("label", d.From, bar.To, bar.top, height, bar.Title)
		d.printf(`<text x="100%%" dx="-6" y="%d" text-anchor="end">%s</text></svg>`, height/2+4, bar.Label)
	}
}

// move draws a line from the end of a task's old bar to its new one.
func (d *drawing) move(m Move, height int) {
	old, next := d.latestBar(m.From, m), d.latestBar(m.To, m)
	if old == nil || next == nil || m.At < d.From || m.At > d.To {
		return
	}

	middle := d.RowHeight/2 - 1
	fromX, fromY := float64(d.x(min(old.To, m.At))), old.top+middle
	toX, toY := float64(d.x(m.At)), next.top+middle

	// The line bends, or those of a fast repair would cover each other. A path cannot have
	// percentages, so it is drawn in a box that is 100 units wide.
	const bend = 5
	d.printf(`<svg height="%d" viewBox="0 0 100 %[1]d" preserveAspectRatio="none" fill="none">`, height)
	d.printf(`<path class="move" d="M%.2f %dC%.2f %d %.2f %d %.2f %d"`, fromX, fromY, fromX+bend, fromY, toX-bend, toY, toX, toY)
	d.printf(`stroke="%s" stroke-width="1.5" stroke-dasharray="4 2" vector-effect="non-scaling-stroke">`, next.Colour)
	d.printf(`<title>%s moves from %s to %s</title></path></svg>`, m.Task, d.names[m.From], d.names[m.To])
	d.printf(`<circle cx="%s" cy="%d" r="3" fill="%s"/>`, d.x(m.At), toY, next.Colour)
}

// latestBar returns the moved task's last bar on a node that had begun by the move, or nil.
func (d *drawing) latestBar(node string, m Move) *Bar {
	for _, bar := range slices.Backward(d.bars[node]) {
		if bar.Task == m.Task && bar.From <= m.At {
			return &bar
		}
	}
	return nil
}

// beginBox opens a nested SVG element, which cuts off text that does not fit.
func (d *drawing) beginBox(class string, from, to float64, top, height int, title string) {
	d.printf(`<svg class="%s" x="%s" y="%d" width="%s" height="%d"><title>%s</title>`,
		class, d.x(from), top, d.width(from, to), height, title)
}

// rule draws the line between two lanes.
func (d *drawing) rule(y int) {
	d.printf(`<line x2="100%%" y1="%d.5" y2="%[1]d.5" stroke="currentColor" stroke-opacity="0.15"/>`, y)
}

// printf writes a line of SVG, and escapes the arguments that are strings.
func (d *drawing) printf(format string, args ...any) {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = html.EscapeString(strings.Map(printable, text))
		}
	}
	fmt.Fprintf(&d.svg, format+"\n", args...)
}

// printable replaces control characters, which XML does not allow.
func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return ' '
}

// A percentage is a horizontal position or length.
type percentage float64

func (p percentage) String() string { return fmt.Sprintf("%.2f%%", float64(p)) }

func (d *drawing) x(at float64) percentage {
	return percentage(100 * (min(max(at, d.From), d.To) - d.From) / (d.To - d.From))
}

// width returns the length of a period, but at least a hairline.
func (d *drawing) width(from, to float64) percentage { return max(0.06, d.x(to)-d.x(from)) }

// Ticks returns about n round values between from and to, for the marks of an axis.
func Ticks(from, to float64, n int) []float64 {
	step := (to - from) / float64(n)
	power := math.Pow(10, math.Floor(math.Log10(step)))
	for _, m := range []float64{1, 2, 5, 10} {
		if m*power >= step {
			step = m * power
			break
		}
	}

	var all []float64
	for i := math.Ceil(from/step - 1e-9); i*step <= to*(1+1e-9); i++ {
		all = append(all, i*step+0) // without a negative zero
	}
	return all
}
