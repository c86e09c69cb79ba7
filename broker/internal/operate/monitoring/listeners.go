package monitoring

import (
	"gregor/broker/internal/server/listeners"
	"gregor/internal/config"
)

func writeListeners(p *page, all []listeners.Stats) {
	var every, protected []labeled[listeners.Stats]
	for _, l := range all {
		item := labeled[listeners.Stats]{labels("listener", l.Name), l}
		if every = append(every, item); l.Protocol != config.ProtocolPlaintext {
			protected = append(protected, item)
		}
	}
	addEach(p.gauge("gregor_listener_unauthenticated", "Whether other machines get in without authentication."),
		every, func(l listeners.Stats) int64 { return oneIf(l.Open) })
	addEach(p.counter("gregor_authentications_total", "SASL logins, or TLS handshakes on a listener without SASL."),
		protected, func(l listeners.Stats) int64 { return l.Logins })
	addEach(p.counter("gregor_authentication_failures_total", "Failed SASL logins and TLS handshakes."),
		protected, func(l listeners.Stats) int64 { return l.FailedLogins })
	addEach(p.counter("gregor_reauthentications_total", "SASL sessions that were renewed."),
		protected, func(l listeners.Stats) int64 { return l.Reauthentications })
	addEach(p.counter("gregor_reauthentication_failures_total", "Failed attempts to renew a SASL session."),
		protected, func(l listeners.Stats) int64 { return l.FailedReauthentications })
	addEach(p.counter("gregor_expired_sessions_total", "Connections closed because their SASL session had ended."),
		protected, func(l listeners.Stats) int64 { return l.Expired })
}
