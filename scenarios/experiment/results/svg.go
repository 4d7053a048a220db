package results

import (
	"fmt"
	"html"
	"math"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api/dashboard/lanes"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// The colours of charts. They differ also when printed in grey, and for people who do not see red or green.
const (
	ink     = "#1f2933"
	faint   = "#c5ccd3"
	blue    = "#1f6fb2"
	orange  = "#d9730d"
	shading = "#f3c9a5"
)

// footnote has the attributes of the small text below a chart.
const footnote = `font-size="11" fill="#52606d"`

// A drawing is an SVG file that is being written.
type drawing struct {
	b             strings.Builder
	width, height float64
}

func newDrawing(width, height float64) *drawing { return &drawing{width: width, height: height} }

// String returns the SVG file. It needs no outside fonts, scripts or styles.
func (d *drawing) String() string {
	return fmt.Sprintf(
		`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %s %s" width="%s" height="%s" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="%s">
<rect width="100%%" height="100%%" fill="white"/>
%s</svg>
`, num(d.width), num(d.height), num(d.width), num(d.height), ink, d.b.String())
}

// num formats a coordinate with at most one decimal.
func num(v float64) string { return strconv.FormatFloat(math.Round(v*10)/10, 'f', -1, 64) }

// text writes a text at a point. The anchor is start, middle or end.
func (d *drawing) text(x, y float64, anchor, s, more string) {
	fmt.Fprintf(&d.b, "<text x=\"%s\" y=\"%s\" text-anchor=\"%s\" %s>%s</text>\n",
		num(x), num(y), anchor, more, html.EscapeString(clean(s)))
}

func (d *drawing) line(x1, y1, x2, y2 float64, colour string, width float64) {
	fmt.Fprintf(&d.b, "<path d=\"M%s %sL%s %s\" stroke=\"%s\" stroke-width=\"%s\"/>\n",
		num(x1), num(y1), num(x2), num(y2), colour, num(width))
}

// rect draws a rectangle, with a text that a browser shows over it.
func (d *drawing) rect(x, y, w, h float64, colour, about string) {
	fmt.Fprintf(&d.b, "<rect x=\"%s\" y=\"%s\" width=\"%s\" height=\"%s\" fill=\"%s\"><title>%s</title></rect>\n",
		num(x), num(y), num(math.Max(w, 0.5)), num(h), colour, html.EscapeString(clean(about)))
}

// A scale maps values to pixels.
type scale struct{ from, to, start, length float64 }

func (s scale) at(v float64) float64 {
	return s.start + (math.Min(math.Max(v, s.from), s.to)-s.from)/(s.to-s.from)*s.length
}

// ticks returns about n round values within the scale, for the marks of an axis.
func (s scale) ticks(n int) []float64 { return lanes.Ticks(s.from, s.to, n) }

// figureWidth is the width in pixels that a row of several panels does not exceed.
const figureWidth = 1250

// Figure draws a panel for each measure: a dot for each run, and the median with its interval.
func (r *Result) Figure() string {
	cases, measures := r.Cases(), r.File.Measure
	const top, high, gap = 34, 190, 62
	below, caseWidth := 20.0, 72.0 // for the names of the cases
	for _, name := range cases {
		below = math.Max(below, 12*float64(len(strings.Fields(name)))+8)
		for setting := range strings.FieldsSeq(name) {
			caseWidth = math.Max(caseWidth, 5.5*float64(len(setting)))
		}
	}
	wide := math.Max(150, 30+caseWidth*float64(len(cases)))

	captions := []string{"One dot is one run with a fresh cluster. Bars are medians with their 95% intervals.", r.Conditions()}
	if note := r.zerosNote(); note != "" {
		captions = append(captions, note)
	}
	captionWidth := 32 + 5.5*float64(len(r.Conditions()))

	// Panels wrap into rows, so that the figure stays readable on a page.
	across, down := wide+gap+14, top+high+below
	columns := max(1, min(len(measures), int(figureWidth/across)))
	bottom := down * math.Ceil(float64(len(measures))/float64(columns))
	d := newDrawing(max(520, captionWidth, 20+float64(columns)*across), bottom+12+16*float64(len(captions)))
	for i, m := range measures {
		row, column := i/columns, i%columns
		r.panel(d, m, cases, 72+float64(column)*across, top+float64(row)*down, wide, high)
	}

	for i, caption := range captions {
		d.text(16, bottom+16*float64(i+1), "start", caption, footnote)
	}
	return d.String()
}

// largest returns the highest finite value of a measure and of its ideal or real counterpart, whose panels share a scale.
func (r *Result) largest(measure string) (largest float64) {
	actual := strings.TrimPrefix(measure, experiment.Ideal)
	for _, run := range r.Runs {
		for _, v := range []float64{run.Values[actual], run.Values[experiment.Ideal+actual]} {
			if v != Never {
				largest = max(largest, v)
			}
		}
	}
	return largest
}

func (r *Result) panel(d *drawing, measure string, cases []string, left, top, wide, high float64) {
	var figures []Figure
	for _, name := range cases {
		f, _ := r.figure(name, measure)
		figures = append(figures, f)
	}
	largest := r.largest(measure)
	if largest == 0 {
		largest = 1
	}
	y := scale{0, largest * 1.1, top + high, -high}
	d.text(left, top-14, "start", measure, `font-weight="bold"`)
	for _, v := range y.ticks(5) {
		if figures[0].Unit == "" && !isRatio(measure) && v != math.Trunc(v) { // counts have no fractions
			continue
		}
		d.line(left, y.at(v), left+wide, y.at(v), faint, 0.5)
		d.text(left-5, y.at(v)+4, "end", ShowMeasure(v, measure), `font-size="10"`)
	}
	step := wide / float64(len(cases))
	for i, f := range figures {
		x := left + step*(float64(i)+0.5)
		for j, setting := range strings.Fields(cases[i]) {
			d.text(x, top+high+14+12*float64(j), "middle", setting, `font-size="10"`)
		}
		for j, v := range f.values {
			about := ShowMeasure(bound(v), measure)
			if v >= endless {
				d.text(x, top+2, "middle", ShowMeasure(Never, measure), `font-size="9" fill="`+orange+`"`)
			}
			dx := (float64(j*7%11)/10 - 0.5) * math.Min(26, step*0.5) // so that equal values are seen
			fmt.Fprintf(&d.b, "<circle cx=\"%s\" cy=\"%s\" r=\"2.6\" fill=\"%s\" fill-opacity=\"0.45\"><title>%s</title></circle>\n",
				num(x+dx), num(y.at(v)), blue, about)
		}
		if f.Runs == 0 {
			d.text(x, top+high/2, "middle", "none", `font-size="10"`)
			continue
		}
		w := math.Min(20, step*0.35)
		d.line(x-w, y.at(float64(f.Median)), x+w, y.at(float64(f.Median)), orange, 2.4)
		if f.Runs >= fewRuns {
			d.line(x, y.at(float64(f.Low)), x, y.at(float64(f.High)), orange, 1.4)
		}
	}
}
