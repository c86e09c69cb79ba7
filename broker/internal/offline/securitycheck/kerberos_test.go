package securitycheck

import (
	"testing"

	"gregor/broker/internal/testkit/tickettest"
)

func TestKeytabIsChecked(t *testing.T) {
	keytab := tickettest.Keytab(t, tickettest.NewService(tickettest.Broker, 2), tickettest.NewService(tickettest.Broker, 3))
	run := func(principal string) Report {
		return Run(t.Context(), input(t, secure(t, "sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-256",
			"gregor.kerberos.config.file="+tickettest.Conf(t, ""),
			"listener.name.sasl_ssl.gssapi.sasl.jaas.config="+tickettest.Module(keytab, principal))...))
	}
	if r := run("*"); len(r.Errors) > 0 || !has(r.Notes, "not compared with the KDC's") ||
		r.Listeners[0].Mechanisms[0].Note != "users with a ticket for "+tickettest.Broker+" (kvno 3 2)" {
		t.Errorf("got %+v", r)
	}
	if r := run(tickettest.Broker); len(r.Errors) > 0 || !has(r.Warnings, "no KDC has answered") {
		t.Errorf("got %+v", r)
	}
	if r := run("kafka/other@R"); !has(r.Errors, "no key of kafka/other@R") {
		t.Errorf("got %+v", r)
	}
}
