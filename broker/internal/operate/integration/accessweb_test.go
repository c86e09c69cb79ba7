package integration_test

import (
	"encoding/json"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

// startAccess returns a client that has not logged in to a broker with the users admin and alice, and its log.
func startAccess(t *testing.T, settings ...string) (*webtest.Client, *kafkatest.LogBuffer) {
	t.Parallel()
	security, logged := webtest.NewSecurity(t, "admin", "alice"), new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	return security.For(brokertest.New(t, config, t.TempDir(), append(security.Settings, settings...)...).MustStart()), logged
}

// attribute returns the group of a pattern in a page.
func attribute(t testing.TB, page *webtest.Response, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(page.Body)
	if found == nil {
		t.Fatalf("the page lacks %s:\n%s", pattern, page.Body)
	}
	return html.UnescapeString(found[1])
}

const planField = `name="plan" value="([^"]+)"`

func wantAudited(t testing.TB, logged *kafkatest.LogBuffer, parts ...string) {
	t.Helper()
	for line := range strings.Lines(logged.String()) {
		found := strings.Contains(line, `msg="console change`)
		for _, part := range parts {
			found = found && strings.Contains(line, part)
		}
		if found {
			return
		}
	}
	t.Errorf("no console change has %q:\n%s", parts, logged)
}

func TestUsersInTheConsole(t *testing.T) {
	c, logged := startAccess(t)
	admin := c.As("admin")
	admin.Post("/api/v1/users?dry_run", `{"name":"bob","password":"first-pw"}`).Want(200, `"dry_run":true`)
	admin.Get("/api/v1/users").Want(200, `"total":2`)
	admin.Form("/users/add", "name", "bob", "password", "first-pw", "repeated", "other-pw").
		Want(400, "differ", `value="bob"`).Without("-pw")
	admin.Form("/users/add?password=x&repeated=x", "name", "bob").Want(400, "the password must be")
	admin.Form("/users/add", "name", "bob", "password", "first-pw", "repeated", "first-pw").Follow().Want(200, "Added user")
	admin.Post("/api/v1/users", `{"name":"bob","password":"other-pw"}`).Want(409, "exists already")
	admin.Post("/api/v1/users", `{"name":"eve","password":"a","broken-pw":"b"}`).Want(400).Without("-pw")
	for _, name := range []string{"", "User:x", " x", "a\nb", "*", "ANONYMOUS", "<default>", "..", strings.Repeat("x", 256)} {
		body, _ := json.Marshal(map[string]string{"name": name, "password": "other-pw"})
		admin.Post("/api/v1/users", string(body)).Want(400, "the name")
	}

	logIn := func(password string) {
		c.Form("/login", "user", "bob", "password", password).Want(303)
		c.Get("/api/v1/topics").Want(200)
	}
	logIn("first-pw")
	admin.Form("/users/bob/password", "password", "second-pw", "repeated", "other-pw").Want(400, "differ", "Repeat the")
	admin.Post("/api/v1/users/bob/password?dry_run", `{}`).Want(400, "the password must be")
	admin.Post("/api/v1/users/bob/password", `{"password":"second-pw"}`).Want(200, "SCRAM-SHA-256 and SCRAM-SHA-512")
	c.Get("/api/v1/topics").Want(401)
	c.WithPassword("bob", "first-pw").Get("/api/v1/topics").Want(401)

	logIn("second-pw")
	plan := attribute(t, admin.Get("/users/bob/remove").Want(200).Without("locks you out"), planField)
	admin.Form("/users/bob/remove", "plan", plan, "confirm", "alice").Want(400, "type bob")
	admin.Form("/users/alice/remove", "plan", plan, "confirm", "alice").Want(409, "out of date")
	c.Get("/api/v1/topics").Want(200)
	admin.Form("/users/bob/remove", "plan", plan, "confirm", "bob").Want(303)
	c.Get("/api/v1/topics").Want(401)
	admin.Do(http.MethodDelete, "/api/v1/users/bob", "").Want(404)
	admin.Get("/users/admin/remove").Want(200, "locks you out", "lock me out")

	for _, change := range []string{"add user", "change password", "remove user"} {
		wantAudited(t, logged, `msg="console change"`, "User:admin", change, "bob")
	}
	if strings.Contains(logged.String(), "-pw") {
		t.Errorf("the log has a password:\n%s", logged)
	}
}

func TestACLsAndDenialsInTheConsole(t *testing.T) {
	c, logged := startAccess(t)
	admin, alice := c.As("admin"), c.As("alice")
	for _, path := range []string{"/users", "/acls", "/denials", "/quotas"} {
		alice.Get("/api/v1" + path).Want(403).Without("admin")
		alice.Get(path).Want(403, "needs DESCRIBE").Without("admin")
	}

	// The denial offers its rule.
	offer := attribute(t, admin.Get("/denials?q=alice+DESCRIBE+CLUSTER").Want(200), `href="(/acls/add[^"]+)"`)
	preview := admin.Get(offer).Want(200, "ALLOW User:alice DESCRIBE on CLUSTER")
	alice.Get("/acls").Want(403)
	admin.Form(offer, "plan", attribute(t, preview, planField)).Want(303)
	alice.Get("/denials").Want(200, "allowed now").Without("/acls/add")
	alice.Get("/acls").Want(200, "User:alice").Without("/acls/remove")

	// To describe is not to change.
	const alter = `{"principal":"User:alice","operation":"alter","resource_type":"cluster"}`
	const remove = "/acls/remove?principal=User:alice&operation=ALTER&resource_type=CLUSTER"
	alice.Post("/api/v1/acls", alter).Want(403)
	alice.Post("/api/v1/users", `{"name":"eve","password":"x"}`).Want(403)
	alice.Post("/api/v1/users/admin/password", `{"password":"x"}`).Want(403)
	alice.Do(http.MethodDelete, "/api/v1/users/admin", "").Want(403)
	wantAudited(t, logged, "console change failed", "User:alice", "remove user", "/users/admin")

	// A preview without a warning does not cover a change that has come to lock its user out.
	admin.Post("/api/v1/acls", alter).Want(200)
	admin.Post("/api/v1/acls", strings.Replace(alter, "alter", "all", 1)).Want(200)
	harmless := attribute(t, alice.Get(remove).Want(200).Without("locks you out"), planField)
	alice.Do(http.MethodDelete, "/api/v1/acls?principal=User:alice&resource_type=CLUSTER", "").Want(400, "operation=")
	alice.Do(http.MethodDelete, "/api/v1/acls?principal=User:alice&resource_type=CLUSTER&operation=ALL", "").Want(200)
	admin.Get("/api/v1/acls").Want(200, `"total":2`)
	plan := attribute(t, alice.Form(remove, "plan", harmless).Want(409, "locks you out"), planField)
	alice.Form(remove, "plan", plan).Want(400, "type lock me out")
	alice.Form(remove, "plan", plan, "confirm", "lock me out").Want(303)
	alice.Post("/api/v1/acls", alter).Want(403)
	admin.Get(remove).Want(404, "there is no ACL")
	wantAudited(t, logged, `msg="console change"`, "by.principal=User:alice", "Removes the ACL ALLOW User:alice ALTER")
}

func TestQuotasInTheConsole(t *testing.T) {
	c, logged := startAccess(t)
	admin := c.As("admin")
	patch := func(c *webtest.Client, query, body string) *webtest.Response {
		return c.Do(http.MethodPatch, "/api/v1/quotas"+query, body)
	}
	const limits = `{"user":"alice","values":{"producer_byte_rate":1024,"request_percentage":50}}`
	patch(c.As("alice"), "", limits).Want(403)
	patch(admin, "", limits).Want(200, `"warnings":[]`)
	patch(admin, "?dry_run=true", `{"user":"<default>","values":{"request_percentage":1}}`).Want(200, "lock you out")
	for _, body := range []string{
		`{"values":{"producer_byte_rate":1}}`, `{"user":"a"}`, `{"user":"a","values":{"producer_byte_rate":0}}`,
		`{"user":"alice","values":{"SCRAM-SHA-256":null}}`, `{"ip":"10.0.0.1","values":{"producer_byte_rate":1}}`,
		`{"ip":"10.0.0.1","user":"a","values":{"connection_creation_rate":1}}`,
	} {
		patch(admin, "", body).Want(400)
	}
	admin.Get("/api/v1/quotas").Want(200, limits, `"total":1`)
	admin.Get("/quotas/change?user=alice").Want(200, `value="1024"`)
	admin.Get("/quotas/change?user=alice&preview=1&producer_byte_rate=NaN").Want(400)

	admin.Get("/quotas/change?add=1").Want(200, `name="add" value="1"`)
	added := admin.Get("/quotas/change?add=1&user=alice&preview=1&consumer_byte_rate=5").Want(200, "Sets consumer_byte_rate")
	if strings.Contains(added.Body, "Removes") {
		t.Error("a new quota removes those that the user has")
	}

	const change = "/quotas/change?user=alice&preview=1&producer_byte_rate=2KiB"
	plan := attribute(t, admin.Get(change).Want(200, "instead of 1024", "Removes request_percentage=50"), planField)
	patch(admin, "", `{"user":"alice","values":{"consumer_byte_rate":7}}`).Want(200)
	plan = attribute(t, admin.Form(change, "plan", plan).Want(409, "Removes consumer_byte_rate=7"), planField)
	admin.Form(change, "plan", plan).Follow().Want(200, "Changed the quotas of user alice")
	admin.Get("/api/v1/quotas").Want(200, `"values":{"producer_byte_rate":2048}`)
	wantAudited(t, logged, `msg="console change"`, "User:admin", "change quotas", "producer_byte_rate=2048")
}

func TestAccessPagesWhenReadOnly(t *testing.T) {
	c, _ := startAccess(t, "gregor.http.read.only", "true")
	admin := c.As("admin")
	for _, path := range []string{
		"/users/add", "/users/alice/password", "/users/alice/remove", "/quotas/change?preview=1&user=a&request_percentage=1",
		"/acls/add?preview=1&principal=User:a&operation=ALL&resource_type=CLUSTER",
	} {
		admin.Get(path).Want(200).Without(`class="fields" method="post"`)
		admin.Form(path, "confirm", "alice").Want(403, "read-only")
	}
	admin.Get("/users").Want(200, "alice").Without("/users/add", "/remove")
}

func TestAccessPagesWithoutAuthorizer(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t)
	for _, path := range []string{"/acls", "/denials"} {
		c.Get(path).Want(200, "Everyone may do everything")
		c.Get("/api/v1"+path).Want(400, "SECURITY_DISABLED", "authorizer.class.name=")
	}
	c.Post("/api/v1/users", `{"name":"first","password":"x"}`).Want(200)
}

func TestAccessOnABrokerThatIsNotTheController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		security := webtest.NewSecurity(t, "admin", "alice")
		brokers := brokertest.NewCluster(t, 2, security.Settings...).OnZooKeeper().StartAll()
		controller, other := brokers.Controller(), brokers.Brokers[0]
		if other == controller {
			other = brokers.Brokers[1]
		}
		there := security.For(controller)
		here := webtest.NewClient(t, "https://"+other.HTTPAddr())
		here.HTTP.Transport = there.HTTP.Transport
		await := func(c *webtest.Client, path, text string) {
			t.Helper()
			waittest.For(t, func() bool { return strings.Contains(c.Get(path).Body, text) })
		}
		waittest.For(t, func() bool {
			_, known := brokertest.Part[*listeners.Set](other).SASL().Users().Get("admin", scram.SHA256)
			return known && len(other.Cluster().Snapshot().IDs()) == 2
		})
		admin := here.As("admin")

		there.Form("/login", "user", "alice", "password", brokertest.Password("alice")).Want(303)
		there.Get("/api/v1/denials").Want(403)
		await(admin, "/api/v1/denials?q=alice", fmt.Sprintf(`"broker":%d`, controller.NodeID()))
		admin.Post("/api/v1/acls", `{"principal":"User:alice","operation":"ALL","resource_type":"CLUSTER"}`).Want(200)
		admin.Do(http.MethodPatch, "/api/v1/quotas", `{"client_id":"etl","values":{"producer_byte_rate":1}}`).Want(200)
		await(there, "/api/v1/quotas", "etl")
		admin.Post("/api/v1/users/alice/password", `{"password":"new"}`).Want(200)
		await(there, "/api/v1/quotas", `"status":401`)
		there.WithPassword("alice", "new").Get("/api/v1/quotas").Want(200)
	})
}

func TestANewUserShowsWhatARemovedOneHasLeft(t *testing.T) {
	c, _ := startAccess(t)
	admin := c.As("admin")
	admin.Post("/api/v1/acls", `{"principal":"User:alice","operation":"READ","resource_type":"TOPIC","resource_name":"pay"}`).Want(200)
	admin.Do(http.MethodPatch, "/api/v1/quotas", `{"user":"alice","values":{"producer_byte_rate":1024}}`).Want(200)
	const removal, creation = "/users/alice/remove", "/users/add"
	preview := admin.Get(removal).Want(200, "Removes the ACL User:alice ALLOW READ", "producer_byte_rate=1024", `value="true" checked`)
	admin.Form(removal, "plan", attribute(t, preview, planField), "confirm", "alice").Want(303) // the box is cleared

	fields := []string{"name", "alice", "password", "next", "repeated", "next"}
	preview = admin.Form(creation, fields...).Want(409, "It has the ACL User:alice ALLOW READ", "producer_byte_rate=1024")
	admin.Get("/api/v1/users").Want(200, `"total":1`)
	admin.Form(creation, append(fields, "plan", attribute(t, preview, planField))...).Want(303)

	admin.Form(removal, "plan", attribute(t, admin.Get(removal), planField), "confirm", "alice", "rights", "true").Want(303)
	admin.Get("/api/v1/acls").Want(200, `"total":0`)
	admin.Get("/api/v1/quotas").Want(200, `"total":0`)
	admin.Form(creation, fields...).Follow().Want(200, "No ACL applies to it yet")
}

func TestConsoleLocksTheNodesOutOnlyByForce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		security := webtest.NewSecurity(t, "admin", "alice")
		settings := append(security.Settings, "super.users", "User:alice", "allow.everyone.if.no.acl.found", "true")
		brokers := brokertest.NewCluster(t, 2, settings...).OnZooKeeper().StartAll()
		other := brokers.Brokers[0]
		if other == brokers.Controller() {
			other = brokers.Brokers[1]
		}
		alice := security.For(other).As("alice")
		alice.Post("/api/v1/acls", `{"principal":"User:bob","operation":"ALL","resource_type":"TOPIC","resource_name":"a"}`).Want(200)
		const first = `{"principal":"User:bob","operation":"DESCRIBE","resource_type":"CLUSTER"}`
		alice.Post("/api/v1/acls", first).Want(409, "CLUSTER_ACTION", "force=true")
		const page = "/acls/add?preview=1&principal=User:bob&operation=DESCRIBE&resource_type=CLUSTER"
		alice.Form(page).Want(409)
		forced := attribute(t, alice.Get(page).Want(409).Without(`name="plan"`), `href="([^"]+)">Continue anyway`)
		alice.Get("/api/v1/acls").Want(200, `"total":1`)
		alice.Form(forced, "plan", attribute(t, alice.Get(forced).Want(200), planField)).Want(303)
	})
}
