package monitoring

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/VictoriaMetrics/metrics"
)

// page is a response in the Prometheus text format. The metrics library cannot write help texts, so the lines are put
// together here.
type page struct {
	bytes.Buffer
	room    int   // how many more limited series fit
	dropped int64 // limited series that did not fit
}

// family is a metric whose series are being written. All of them must be added before the next family begins.
type family struct {
	page *page
	name string
}

func (p *page) family(name, kind, help string) family {
	fmt.Fprintf(p, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
	return family{p, name}
}

func (p *page) gauge(name, help string) family   { return p.family(name, "gauge", help) }
func (p *page) counter(name, help string) family { return p.family(name, "counter", help) }

// histograms writes a family whose series are kept in set.
func (p *page) histograms(name, help string, set *metrics.Set) {
	p.family(name, "histogram", help)
	for _, line := range sampleLines(set.WritePrometheus) {
		p.WriteString(line)
	}
}

// sampleLines returns what the metrics library writes, without the comments that an embedding program may enable.
func sampleLines(write func(io.Writer)) []string {
	var text strings.Builder
	write(&text)
	return slices.DeleteFunc(slices.Collect(strings.Lines(text.String())), func(l string) bool { return l[0] == '#' })
}

// admit returns the leading items that fit below the series limit, and counts the rest as dropped. An item, such as a
// partition, gets all of its series or none.
func admit[T any](p *page, items []T, seriesEach int) []T {
	n := min(len(items), p.room/seriesEach)
	p.room -= n * seriesEach
	p.dropped += int64((len(items) - n) * seriesEach)
	return items[:n]
}

// set writes the only series of a family without labels.
func (f family) set(value int64) { f.add("", value) }

func (f family) add(l labelSet, value int64) {
	f.page.Write(append(strconv.AppendInt(f.begin(l), value, 10), '\n'))
}

func (f family) addFloat(l labelSet, value float64) {
	f.page.Write(append(strconv.AppendFloat(f.begin(l), value, 'g', -1, 64), '\n'))
}

func (f family) begin(l labelSet) []byte {
	line := append(f.page.AvailableBuffer(), f.name...)
	return append(append(line, l...), ' ')
}

// labelSet is the labels of a series, formatted with their braces.
type labelSet string

// labels formats alternating names and values. A value may be any bytes.
func labels(pairs ...string) labelSet {
	b := append(make([]byte, 0, 128), '{')
	for i := 0; i < len(pairs); i += 2 {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(b, pairs[i]...), '=', '"')
		// Invalid UTF-8, or any escape but these three, would make Prometheus reject the whole scrape.
		for _, c := range []byte(printable(pairs[i+1])) {
			switch c {
			case '\\', '"':
				b = append(b, '\\', c)
			case '\n':
				b = append(b, '\\', 'n')
			default:
				b = append(b, c)
			}
		}
		b = append(b, '"')
	}
	return labelSet(append(b, '}'))
}

// printable quotes a value with invalid UTF-8, or with control characters that would reach the terminal of whoever
// reads the page. Replacing those bytes could give two series the same labels.
func printable(value string) string {
	unescaped := func(r rune) bool { return r != '\n' && unicode.IsControl(r) }
	if !utf8.ValidString(value) || strings.ContainsFunc(value, unescaped) {
		return strconv.Quote(value)
	}
	return value
}

// labeled is an item with the labels that its series share.
type labeled[T any] struct {
	labels labelSet
	item   T
}

// addEach writes one series for each item.
func addEach[T any](f family, items []labeled[T], value func(T) int64) {
	for _, l := range items {
		f.add(l.labels, value(l.item))
	}
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}
