package integration_test

import (
	"html"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
)

func (f groupPages) trim(topic string, offset int64) {
	f.T.Helper()
	resp := kafkatest.Do[*kmsg.DeleteRecordsResponse](f.kafka, 2, kafkatest.DeleteRecordsRequest(topic, 0, offset))
	f.ok(resp.Topics[0].Partitions[0].ErrorCode)
}

func TestPreview(t *testing.T) {
	f := startGroupPages(t)
	f.commit("g", "t", 5)
	f.trim("t", 2)
	for _, tt := range []struct{ target, moves, warning string }{
		{`"to":"earliest"`, "t-0:5>2 t-1:->0", ""},
		{`"to":"latest","topics":["t:1"]`, "t-1:->4", ""},
		{`"to":"latest","topics":["t:1-","t:0,1"]`, "t-0:5>10 t-1:->4", ""},
		{`"time":"150m"`, "t-0:5>8 t-1:->2", ""},
		{`"to":"time","time":0`, "t-0:5>2 t-1:->0", "those before it have been deleted"},
		{`"time":"2200-01-01T00:00:00Z"`, "t-0:5>10 t-1:->4", ""},
		{`"offset":"7"`, "t-0:5>7 t-1:->4", "Offset 7 is outside t-1, which goes from 0 to 4; using 4."},
		{`"shift":-1`, "t-0:5>4", ""},
		{`"shift":-9223372036854775808`, "t-0:5>2", "is outside t-0"},
		{`"shift":9223372036854775807`, "t-0:5>10", "is outside t-0"},
	} {
		plan, moves := f.plan("g", `{"dry_run":true,`+tt.target+`}`)
		warnings := strings.Join(plan.Warnings, " ")
		if moves != tt.moves || !strings.Contains(warnings, tt.warning) || tt.warning == "" && warnings != "" {
			t.Errorf("%s: moves %q, warnings %q", tt.target, moves, warnings)
		}
	}
	for _, tt := range []struct {
		body   string
		status int
		text   string
	}{
		{`{}`, 400, "send one target"},
		{`{"to":"offset"}`, 400, "send one target"},
		{`{"to":"latest","offset":1}`, 400, "send one target"},
		{`{"offset":1,"shift":1}`, 400, "offset and shift"},
		{`{"offset":-1}`, 400, "use a shift"},
		{`{"time":"noon"}`, 400, "noon"},
		{`{"to":"latest","dryrun":true}`, 400, "dryrun"},
		{`{"to":"latest","topics":[]}`, 400, "is empty"},
		{`{"to":"latest","topics":["t:true"]}`, 400, "0-3,7"},
		{`{"to":"latest","topics":["t:"]}`, 400, "0-3,7"},
		{`{"to":"latest","topics":["t:0-2"]}`, 404, "partitions 0 to 1"},
		{`{"to":"latest","topics":["t:0","t:5-"]}`, 404, "partitions 0 to 1"},
		{`{"to":"latest","topics":["t","typo"]}`, 404, "typo"},
		{`{"to":"latest","topics":[""]}`, 404, "does not exist"},
		{`{"to":"latest","share":true}`, 400, "not a share group"},
		{`{"shift":1,"topics":["t:1"]}`, 400, "no committed offsets"},
		{`{"plan":"abc"}`, 400, "incomplete"},
		{`{"plan":"abc","dry_run":true}`, 400, "without other fields"},
	} {
		f.reset("g", tt.body).Want(tt.status, tt.text)
	}
	for _, query := range []string{"dry_run", "dry_run=", "dry_run=true"} {
		f.Post("/api/v1/groups/g/reset?"+query, `{"to":"latest"}`).Want(200, `"dry_run":true`)
	}
	f.reset("typo", `{"to":"latest"}`).Want(404)
	f.want(f.offsets("g")+" "+f.lags(""), "t-0@5+5 g=5")
	if f.Broker.Topic("typo") != nil {
		t.Error("a topic was created")
	}
}

func TestPlanIsAppliedExactlyOrNotAtAll(t *testing.T) {
	f := startGroupPages(t)
	f.commit("g", "t", 5, 1)
	f.commit("other", "t", 5, 1)
	preview := func(target string) string {
		plan, _ := f.plan("g", `{"dry_run":true,`+target+`}`)
		return `{"plan":"` + plan.Token + `"}`
	}

	latest := preview(`"to":"latest"`)
	f.write("t", 0, 3)
	f.reset("other", latest).Want(400, "not for group")
	for range 2 { // as after a lost response
		f.reset("g", latest).Want(200)
		f.want(f.offsets("g"), "t-0@10+3 t-1@4+0")
	}

	earliest := preview(`"to":"earliest"`)
	f.commit("g", "t", 10, 3)
	f.reset("g", earliest).Want(409, "t-1 has changed from 4 to 3")
	earliest = preview(`"to":"earliest"`)
	f.trim("t", 2)
	f.reset("g", earliest).Want(409, "offset 0 is outside t-0, which now goes from 2 to 13")
	earliest = preview(`"to":"earliest"`)
	f.join("g", "t")
	f.reset("g", earliest).Want(409, "stop its consumers")
	f.want(f.offsets("g"), "t-0@10+3 t-1@3+1")
}

func TestResetCreatesTheFirstGroup(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, quick()...)
	f := groupPages{c, c.Broker.Dial()}
	f.kafka.CreateTopic("t", 1)
	f.write("t", 0, 3)
	f.reset("g", `{"offset":1,"topics":["t"]}`).Want(200, "the reset creates it")
	f.reset("s", `{"offset":1,"topics":["t"],"share":true}`).Want(200, "the reset creates it")
	_, moves := f.plan("s", `{"shift":1}`)
	f.want(moves+" "+f.lags("sort=type"), "t-0:1>2 g=2 s=1")
	f.Form("/groups/s/delete", "confirm", "s").Follow().Want(200, "Deleted group")
	f.want(f.lags(""), "g=2")
}

// The coordinator may hear of the new __consumer_offsets after the broker that sends it the offsets.
func TestResetCreatesTheFirstGroupOfACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.StartCluster(t, 3, webtest.Settings(quick("offsets.topic.num.partitions", "3")...)...)
		cluster.CreateTopic("t", []int32{0})
		f := groupPages{Client: webtest.For(cluster.Brokers[0])}
		var resetting sync.WaitGroup
		for _, id := range []string{"a", "b", "c"} {
			resetting.Go(func() {
				if r := f.reset(id, `{"to":"latest","topics":["t"]}`); !strings.Contains(r.Body, `"new_offset":"0"`) {
					t.Errorf("group %s: %s", id, r.Body)
				}
			})
		}
		resetting.Wait()
	})
}

var planForm = regexp.MustCompile(
	`method="post" action="([^"]*/reset[^"]*)">.*\s*<input type="hidden" name="plan" value="([^"]*)"`)

func TestForms(t *testing.T) {
	f := startGroupPages(t)
	f.commit("g", "t", 5, 1)
	f.commit("", "t", 5)
	f.Get("/groups/g/reset").Want(200, "The group reads").Without(`name="plan"`)
	f.Get("/groups/g/reset?to=shift&value=x").Want(400, "whole number", `value="x"`)
	f.Get("/groups/g/reset?to=earliest&value=7").Want(400, "takes no value")
	form := planForm.FindStringSubmatch(f.Get("/groups/g/reset?to=offset&value=7&topics=t").
		Want(200, "Offset 7 is outside t-1", "Reset 2 offsets").Body)
	action, plan := html.UnescapeString(form[1]), form[2]
	f.Form(action, "plan", plan, "confirm", "h").Want(400, "type g to confirm", `name="plan"`)
	f.want(f.offsets("g"), "t-0@5+5 t-1@1+3")
	f.Form(action, "plan", plan, "confirm", "g").Follow().Want(200, "Reset 2 offsets.")
	f.want(f.offsets("g"), "t-0@7+3 t-1@4+0")
	f.commit("g", "t", 8)
	f.Form(action, "plan", plan, "confirm", "g").Want(409, "has changed from 5 to 8")

	f.Get("/groups/~/delete").Want(200, "<code>delete</code>")
	f.Form("/groups/~/delete").Want(400, "nothing was changed")
	f.Form("/groups/~/delete", "confirm", "delete").Follow().Want(200, "Deleted group")
	f.want(f.lags(""), "g=2")
}

func TestReadOnlyGroupPagesHaveNoChanges(t *testing.T) {
	f := startGroupPages(t, "gregor.http.read.only", "true")
	f.commit("g", "t", 5)
	f.Get("/groups/g").Want(200).Without("/groups/g/reset", "/groups/g/delete")
	f.Get("/groups/g/reset?to=latest").Want(200, "New offset").Without(`name="plan"`)
	f.Get("/groups/g/delete").Want(200).Without(`name="confirm"`)
}

func TestGroupChangesAreAudited(t *testing.T) {
	t.Parallel()
	logged := new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	b := brokertest.New(t, config, t.TempDir(), webtest.Settings(quick()...)...).MustStart()
	f := prepare(webtest.For(b), b.Dial())
	f.commit("g", "t", 5)
	f.reset("g", `{"to":"latest","dry_run":true}`).Want(200)
	f.reset("g", `{"to":"latest"}`).Want(200)
	f.Form("/groups/g/delete", "confirm", "g").Follow().Want(200)
	f.Do(http.MethodDelete, "/api/v1/groups/g", "").Want(404)
	var changes []string
	for _, found := range regexp.MustCompile(`"console change( failed)?".* change="(.*)" group=g\b`).
		FindAllStringSubmatch(logged.String(), -1) {
		changes = append(changes, found[2]+found[1])
	}
	f.want(strings.Join(changes, ", "), "reset offsets, delete group, delete group failed")
}
