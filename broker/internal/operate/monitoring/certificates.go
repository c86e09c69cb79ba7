package monitoring

import "gregor/broker/internal/security/tlsconfig"

// writeCertificates writes nothing for a broker without TLS.
func writeCertificates(p *page, stats []tlsconfig.Stats) {
	if len(stats) == 0 {
		return
	}
	var listeners []labeled[tlsconfig.Stats]
	for _, s := range stats {
		listeners = append(listeners, labeled[tlsconfig.Stats]{labels("listener", s.Listener), s})
	}
	addEach(p.gauge("gregor_tls_certificate_expiry_timestamp_seconds", "Unix time at which the certificate expires."),
		listeners, func(s tlsconfig.Stats) int64 { return s.Expires.Unix() })
	addEach(p.counter("gregor_tls_reloads_total", "Times that renewed key or trust stores were taken."),
		listeners, func(s tlsconfig.Stats) int64 { return s.Reloads })
	addEach(p.counter("gregor_tls_reload_failures_total", "Changed stores that could not be used; the old ones stay."),
		listeners, func(s tlsconfig.Stats) int64 { return s.ReloadFailures })
}
