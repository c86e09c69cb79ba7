package integration_test

import (
	"testing"

	"gregor/broker"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
)

func TestInitialUsersAreCreatedOnce(t *testing.T) {
	const key = "gregor.initial.scram.users"
	dir := t.TempDir()
	settings := []string{
		"listeners", "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms", "SCRAM-SHA-512",
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin",
	}
	values := map[string]string{"log.dirs": dir, key: `admin="first" dropped="x"`}
	for i := 0; i < len(settings); i += 2 {
		values[settings[i]] = settings[i+1]
	}
	if report := (&broker.MetadataTools{Layers: []config.Layer{{Values: values}}}).CheckSecurity(t.Context()); len(report.Errors) > 0 {
		t.Errorf("the check before the first start fails: %v", report.Errors)
	}
	brokertest.Start(t, dir, append(settings, key, values[key])...).Stop()

	c, out := logged()
	b := brokertest.New(t, c, dir, append(settings, key, `admin="second" late="x"`)...).MustStart()
	users := brokertest.Part[*listeners.Set](b).SASL().Users()
	credential, _ := users.Get("admin", scram.SHA512)
	if same, err := scram.SHA512.Matches(credential, "first"); !same {
		t.Errorf("admin does not have the first password: %v", err)
	}
	if _, created := users.Get("late", scram.SHA512); created {
		t.Error("a user was created after the first start")
	}
	wantIn(t, out.String(), `users="[admin late]"`, `can still log in" users=[dropped]`)
}
