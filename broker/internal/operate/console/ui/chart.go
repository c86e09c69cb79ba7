package ui

import (
	"cmp"
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"
)

// Lines are drawn in a box of this size, which the browser stretches. The labels are HTML and so keep their size.
const plotWidth, plotHeight = 1000, 100

// Chart is the argument of the "chart" component: up to four lines over time, on an axis that starts at zero.
type Chart struct {
	Title  string
	Format func(float64) string // Compact if nil
	Binary bool                 // the values are bytes, so the axis is divided at powers of two
	Start  time.Time            // of the first value
	Step   time.Duration
	Lines  []Line
}

// Line is one series of a Chart. NaN is a gap.
type Line struct {
	Label  string
	Values []float64
}

// Plot is a Chart as its template draws it.
type Plot struct {
	Levels []string    // the labels of the vertical axis, from the top
	Times  []time.Time // the labels of the horizontal axis
	Lines  []PlotLine  // empty if no value is known
}

// PlotLine is a Line as SVG paths, with the figures that its legend and text alternative give.
type PlotLine struct {
	Label, Latest, Highest string
	Stroke, Area           string
	Readings               string // every value, separated by "|", for the script to show under the pointer
}

// Plot lays the chart out.
func (c Chart) Plot() Plot {
	format := c.Format
	if format == nil {
		format = Compact
	}
	var plot Plot
	peak, points := 0.0, 0
	for _, line := range c.Lines {
		peak, points = max(peak, highest(line.Values)), max(points, len(line.Values))
	}
	top := axisTop(peak, c.Binary)
	plot.Levels = []string{format(top), format(top / 2), format(0)}
	span := c.Step * time.Duration(max(points-1, 0))
	plot.Times = []time.Time{c.Start, c.Start.Add(span / 2), c.Start.Add(span)}
	for _, line := range c.Lines {
		if last, ok := latest(line.Values); ok {
			stroke, area := paths(line.Values, points, top)
			plot.Lines = append(plot.Lines, PlotLine{
				Label: line.Label, Latest: format(last), Highest: format(highest(line.Values)),
				Stroke: stroke, Area: area, Readings: readings(line.Values, format),
			})
		}
	}
	return plot
}

func readings(values []float64, format func(float64) string) string {
	texts := make([]string, len(values))
	for i, value := range values {
		if known(value) {
			texts[i] = format(value)
		}
	}
	return strings.Join(texts, "|")
}

// axisTop returns a round number, at least peak, whose half is round too.
func axisTop(peak float64, binary bool) float64 {
	if peak <= 2 {
		return 2
	}
	if binary {
		return math.Exp2(math.Ceil(math.Log2(peak)))
	}
	magnitude := math.Pow(10, math.Floor(math.Log10(peak)))
	for _, factor := range []float64{1, 2, 4, 6, 8} {
		if factor*magnitude >= peak {
			return factor * magnitude
		}
	}
	return 10 * magnitude
}

func highest(values []float64) float64 {
	peak := 0.0
	for _, value := range values {
		if known(value) {
			peak = max(peak, value)
		}
	}
	return peak
}

func latest(values []float64) (float64, bool) {
	for _, value := range slices.Backward(values) {
		if known(value) {
			return value, true
		}
	}
	return 0, false
}

// paths returns the line through values and the area below it, for an axis with the given number of points.
func paths(values []float64, points int, top float64) (stroke, area string) {
	var line, fill strings.Builder
	x := func(i int) float64 { return plotWidth - float64(points-1-i)*plotWidth/float64(max(points-1, 1)) }
	for i := 0; i < len(values); i++ {
		var run strings.Builder
		first := i
		for ; i < len(values) && known(values[i]); i++ {
			fmt.Fprintf(&run, " %.0f,%.1f", x(i), plotHeight*(1-max(values[i], 0)/top))
		}
		if i > first {
			fmt.Fprintf(&line, "M%sh0", run.String()) // h0 makes a single value a dot
			fmt.Fprintf(&fill, "M%.0f,%d%sV%dZ", x(first), plotHeight, run.String(), plotHeight)
		}
	}
	return line.String(), fill.String()
}

func sparkline(label string, values []float64) template.HTML {
	last, ok := latest(values)
	if !ok || slices.IndexFunc(values, known) == len(values)-1 { // one value is no trend
		return ""
	}
	peak := highest(values)
	stroke, area := paths(values, len(values), cmp.Or(peak, 1))
	return markup(`<svg class="sparkline" viewBox="0 0 1000 100" preserveAspectRatio="none" role="img" aria-label="%s">`+
		`<path class="area" d="%s"/><path class="line" d="%s"/></svg>`,
		fmt.Sprintf("%s: now %s, highest %s", label, Compact(last), Compact(peak)), area, stroke)
}
