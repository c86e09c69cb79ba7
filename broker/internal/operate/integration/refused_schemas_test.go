package integration_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/problem"
)

func TestARefusedSchemaLeavesATrace(t *testing.T) {
	t.Parallel()
	clock, log := newClock(), new(kafkatest.LogBuffer)
	b := startOverview(t, broker.Config{Now: clock.now, Logger: slog.New(slog.NewTextHandler(log, nil))},
		webtest.Settings("gregor.registry.listener", "127.0.0.1:0")...)
	console, admin := webtest.For(b), b.Dial()
	registry := webtest.NewClient(t, "http://"+b.RegistryAddr())
	connector, person := registry.With("User-Agent", "connector/3"), registry.With("User-Agent", "gregor")
	const (
		versions     = "/subjects/customers-value/versions"
		number, text = `{"schema":"\"int\""}`, `{"schema":"\"string\""}`
	)
	wantNoProblem := func(when string) {
		t.Helper()
		if got := refusedClients(admin); len(got) > 0 {
			t.Fatalf("%s: %v", when, got)
		}
	}
	connector.Post(versions, number).Want(http.StatusOK)
	connector.Post("/compatibility"+versions, text).Want(http.StatusOK, "false")
	connector.Post("/compatibility"+versions+"/1", `{"schema":"{"}`)
	connector.Post("/subjects/customers-value", text).Want(http.StatusNotFound)
	console.Get("/api/v1/clients/refusals").Want(http.StatusOK).Without("customers")
	person.Post("/subjects/trials-value/versions", `{"schema":"{"}`).Want(http.StatusUnprocessableEntity)
	wantNoProblem("after answers, and a person's mistake")

	connector.Post(versions, text).Want(http.StatusConflict)
	connector.Post("/subjects/customers-key/versions", text).Want(http.StatusOK)
	said := []string{"customers-value", "connector/3", "incompatible with an earlier schema", "gregor schema compatibility"}
	got := refusedClients(admin)
	for _, part := range said {
		if !got.Has(problem.ClientsRefused) || !strings.Contains(fmt.Sprint(got), part) || !strings.Contains(log.String(), part) {
			t.Errorf("%q is not in both %v and %s", part, got, log)
		}
	}
	clock.elapsed.Add(int64(2 * refusal.Lasts))
	wantNoProblem("long after the last attempt")
	console.Get("/clients/refusals").Want(http.StatusOK, said...)

	connector.Post(versions, text).Want(http.StatusConflict)
	person.Do(http.MethodPut, "/config/customers-value", `{"compatibility":"NONE"}`).Want(http.StatusOK)
	connector.Post(versions, text).Want(http.StatusOK)
	wantNoProblem("after the fix")
}
