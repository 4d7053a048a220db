package results

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// Show formats a value for people: a time in seconds (unit "s") with three digits and its unit, or as "never"; other values as they
// are.
func Show[T ~float64](value T, unit string) string {
	v := float64(value)
	switch {
	case math.IsNaN(v):
		return "?"
	case math.IsInf(v, 1) && unit == "s":
		return "never"
	case math.IsInf(v, 0):
		return "∞"
	case v == 0 && unit != "s": // also a negative zero
		return "0"
	case unit != "s":
		return strconv.FormatFloat(v, 'f', -1, 64)
	case v == 0:
		return "0 s"
	case math.Abs(v) < 1:
		return strconv.FormatFloat(digits(1000*v), 'f', -1, 64) + " ms"
	}
	return strconv.FormatFloat(digits(v), 'f', -1, 64) + " s"
}

// ShowMeasure formats a value of the measure with that name. Task-seconds are a sum over tasks, and must not look like a duration.
func ShowMeasure[T ~float64](value T, measure string) string {
	// "Repaired never" is clear, but "incomplete never" would say the opposite of what happened.
	namesEvent := slices.Contains([]string{"noticed", "repaired", "started", "merged"}, measure)
	if float64(value) == Never && !namesEvent {
		return "∞"
	}

	if isRatio(measure) {
		return Show(math.Round(float64(value)*1000)/1000, "")
	}
	if !strings.HasPrefix(measure, "task-seconds") {
		return Show(value, experiment.MeasureNamed(measure).Unit)
	}

	v := float64(value)
	if v != 0 && !math.IsInf(v, 0) {
		v = digits(v)
	}
	return Show(v, "") + " task-s"
}

// isRatio reports whether a measure has no unit, and yet has fractions.
func isRatio(measure string) bool {
	return measure == experiment.BidsPerTask || measure == experiment.ResponseRatio
}

// digits rounds v to three digits, and to a whole number above that.
func digits(v float64) float64 {
	places := math.Max(0, 2-math.Floor(math.Log10(math.Abs(v))))
	scale := math.Pow(10, places)
	return math.Round(v*scale) / scale
}

// Interval is the interval of the median for people. It is "-" if there are too few runs for one.
func (f Figure) Interval() string {
	if f.Runs < fewRuns {
		return "-"
	}
	if f.Low == f.High {
		return ShowMeasure(f.Low, f.Measure)
	}
	return ShowMeasure(f.Low, f.Measure) + " to " + ShowMeasure(f.High, f.Measure)
}

// clean returns s on one line, without characters that are not printable.
func clean(s string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, s)), " ")
}

// spanText formats a time in seconds for a sentence.
func spanText(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	if d < time.Minute {
		return fmt.Sprintf("%.0f seconds", math.Ceil(seconds))
	}
	return fmt.Sprintf("%.0f minutes", math.Ceil(d.Minutes()))
}
