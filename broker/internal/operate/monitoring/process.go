package monitoring

import (
	"fmt"
	"strings"

	"github.com/VictoriaMetrics/metrics"
)

// writeProcess writes the library's go_ and process_ metrics, adding the help and type that it omits.
func writeProcess(p *page) {
	lines := append(sampleLines(metrics.WriteProcessMetrics), sampleLines(metrics.WriteFDMetrics)...)
	current := ""
	for _, line := range lines {
		name, kind := describeSample(line)
		if name != current && name != current+"_sum" && name != current+"_count" {
			current = name
			source, subject, _ := strings.Cut(name, "_")
			if source == "go" {
				source = "Go runtime"
			}
			p.family(name, kind, fmt.Sprintf("Statistic of the %s: %s.", source, strings.ReplaceAll(subject, "_", " ")))
		}
		p.WriteString(line)
	}
}

// describeSample infers the family and type of a sample from Prometheus's naming conventions.
func describeSample(line string) (name, kind string) {
	name = line[:strings.IndexAny(line, "{ ")]
	switch {
	case strings.HasSuffix(name, "_bucket"):
		return strings.TrimSuffix(name, "_bucket"), "histogram"
	case strings.Contains(line, "{quantile="):
		return name, "summary"
	case strings.HasSuffix(name, "_total"):
		return name, "counter"
	case strings.HasSuffix(name, "_count"):
		return name, "untyped" // a gauge or counter may not have this suffix
	}
	return name, "gauge"
}
