package api

import (
	"time"

	"gregor/broker/internal/core/activity"
	"gregor/internal/limits/quota"
)

// CountActivity makes the requests of clients count in a ledger. It must not be called once requests are being served.
func (r *Router) CountActivity(ledger *activity.Ledger) { r.activity = ledger }

// Meter returns where a handler counts the records that the sender writes and reads. A broker is no application, so
// its meter is nil, which counts nothing.
func (r *Request) Meter() *activity.Meter {
	if r.activity == nil || r.FromBroker || r.Conn == nil {
		return nil
	}
	return r.activity.MeterOf(r.Conn, r.Principal.Type, r.Principal.Name, r.ClientID)
}

// CountThrottle notes that a quota makes the sender wait from now on, unless delay is 0.
func (r *Request) CountThrottle(kind quota.Kind, delay time.Duration) {
	if delay > 0 {
		r.Meter().Throttled(r.Conn, kind, r.ClientID, delay)
	}
}
