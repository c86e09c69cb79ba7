package monitoring

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/server/clientmetrics/telemetry"
	"gregor/internal/protocol"
)

func writeConversions(p *page, clients []conversion.Stats) {
	type amount struct{ records, bytes int64 }
	var amounts []labeled[amount]
	for _, c := range clients {
		if c.Others {
			c.ClientID = "(others)"
		}
		add := func(api string, a amount) {
			if a.records > 0 {
				amounts = append(amounts, labeled[amount]{labels("client_id", c.ClientID, "api", api), a})
			}
		}
		add("Produce", amount{c.Produced, c.ProducedBytes})
		add("Fetch", amount{c.Fetched, c.FetchedBytes})
	}
	addEach(p.counter("gregor_converted_records_total", "Records converted between message formats."),
		amounts, func(a amount) int64 { return a.records })
	addEach(p.counter("gregor_converted_bytes_total", "Bytes converted between message formats."),
		amounts, func(a amount) int64 { return a.bytes })
}

// writeThrottling takes its labels from the quotas, which operators choose, and not from the clients.
func writeThrottling(p *page, times map[protocol.ClientQuota]time.Duration) {
	seconds := make(map[labelSet]float64, len(times))
	for q, waited := range times {
		seconds[labels("quota", q.Key, "user", q.User, "client_id", q.ClientID)] = waited.Seconds()
	}
	f := p.counter("gregor_quota_throttled_seconds_total",
		"Time for which a quota has made connections wait. The labels say whom the quota is set for.")
	for _, l := range slices.Sorted(maps.Keys(seconds)) {
		f.addFloat(l, seconds[l])
	}
}

// writeTelemetry writes what clients have pushed (KIP-714). For example, org.apache.kafka.producer.record.send.total
// becomes gregor_client_producer_record_send_total.
func writeTelemetry(p *page, clients *telemetry.Clients) {
	st := clients.Stats()
	p.gauge("gregor_telemetry_clients", "Clients registered for pushing metrics.").set(int64(st.Clients))
	p.gauge("gregor_telemetry_values", "Pushed values that are kept.").set(int64(st.Values))
	p.counter("gregor_telemetry_pushes_total", "Pushes of client metrics.").set(st.Pushes)
	p.counter("gregor_telemetry_refused_total", "Rejected pushes.").set(st.Refused)
	p.counter("gregor_telemetry_unreadable_total", "Pushes that could not be decoded.").set(st.Unreadable)
	p.counter("gregor_telemetry_dropped_values_total", "Pushed values beyond the limits.").set(st.Dropped)

	byName := make(map[string]map[labelSet]float64)
	clients.Each(time.Now(), func(id telemetry.ID, who telemetry.Client, samples []telemetry.Sample) {
		identity := []string{
			"client_id", who.ClientID,
			"client_instance_id", controller.FormatID(id),
			"client_software", strings.TrimSpace(who.SoftwareName + " " + who.SoftwareVersion),
		}
		for _, s := range admit(p, samples, 1) {
			pairs := slices.Clone(identity)
			for _, l := range s.Labels {
				if !reservedLabel(l.Name) {
					pairs = append(pairs, l.Name, l.Value)
				}
			}
			if byName[s.Name] == nil {
				byName[s.Name] = make(map[labelSet]float64)
			}
			byName[s.Name][labels(pairs...)] = s.Value
		}
	})
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		// Clients choose these names and need not agree on their types.
		f := p.family("gregor_client_"+name, "untyped", "Latest value pushed by a client.")
		for _, l := range slices.Sorted(maps.Keys(byName[name])) {
			f.addFloat(l, byName[name][l])
		}
	}
}

// reservedLabel reports whether a label is set by the broker or by Prometheus, so that a client's own is ignored.
func reservedLabel(name string) bool {
	return name == "__name__" || strings.HasPrefix(name, "client_id") ||
		strings.HasPrefix(name, "client_instance") || strings.HasPrefix(name, "client_software")
}
