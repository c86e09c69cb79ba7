package integration_test

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
)

func wantLocation(t testing.TB, r *webtest.Response, want string) {
	t.Helper()
	if got := r.Header.Get("Location"); got != want {
		t.Errorf("status %d leads to %q, want %q", r.Status, got, want)
	}
}

func TestEveryLinkStaysBelowTheBasePath(t *testing.T) {
	c := webtest.Start(t, "gregor.http.base.path", "/tools/kafka/", "offsets.topic.num.partitions", "1")
	const base = "/tools/kafka"
	wantLocation(t, c.Get(base), base+"/")
	wantLocation(t, c.Post(base+"/api/v1/topics", `{"name": "t"}`), base+"/api/v1/topics/t")
	c.Post(base+"/api/v1/topics/t", `<a href="/record">`).Want(200)
	c.Get(base+"/topics/t").Want(200, "&#34;/record")
	c.Get(base+"/api/openapi.json").Want(200, `"url": "`+base+`/api/v1"`)
	c.Get("/topics").Want(200, `href="`+base+`/topics/t"`)
	kafka := c.Broker.Dial()
	kafka.FindCoordinator("a/b")
	c.Broker.AwaitCoordinators()
	kafka.CommitOffset("a/b", "t", 0)

	attribute := regexp.MustCompile(`([a-z-]+)="(/[^"]*)"`)
	seen := map[string]bool{}
	for queue := []string{base + "/"}; len(queue) > 0; queue = queue[1:] {
		for _, match := range attribute.FindAllStringSubmatch(c.Get(queue[0]).Want(200).Body, -1) {
			name, url := match[1], html.UnescapeString(match[2])
			if name != "value" && !strings.HasPrefix(url, base+"/") {
				t.Errorf("%s has %s", queue[0], match[0])
			}
			path, _, _ := strings.Cut(url, "?")
			if (name == "href" || name == "src") && !seen[path] && !strings.Contains(path, "/api/") {
				seen[path] = true
				queue = append(queue, url)
			}
		}
	}
	if !seen[base+"/groups/a%2Fb"] {
		t.Errorf("the group is not among the pages: %v", seen)
	}
}

func TestLoginBelowTheBasePath(t *testing.T) {
	c := webtest.Start(t, "gregor.http.base.path", "/kafka", "gregor.http.behind.tls.proxy", "true").
		With("Accept", "text/html")
	password := brokertest.Password("ann")
	webtest.SetPassword(c.Broker, c.Broker.Dial(), "ann", password)
	wantLocation(t, c.Get("/kafka/topics"), "/kafka/login?next=%2Ftopics")
	c.Get("/kafka/login?next=%2Ftopics").Want(200, `action="/kafka/login"`, `value="/topics"`)
	loggedIn := c.Form("/kafka/login", "user", "ann", "password", password, "next", "/topics")
	wantLocation(t, loggedIn, "/kafka/topics")
	cookie, _, _ := strings.Cut(loggedIn.Header.Get("Set-Cookie"), ";")
	c.With("Cookie", cookie).Get("/kafka/topics").Want(200, `action="/kafka/logout"`)
}

func TestInvalidBasePath(t *testing.T) {
	for _, path := range []string{"kafka", "//example.com", "/a/../b", `/a"b`, "/a?b", "https://example.com/kafka"} {
		_, err := broker.New(broker.Config{Settings: map[string]string{"gregor.http.base.path": path}})
		wantError(t, err, "is not a path such as /kafka")
	}
}
