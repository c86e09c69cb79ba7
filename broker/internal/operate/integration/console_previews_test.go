package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// daysAgo returns one time for each age.
func daysAgo(ages ...int) (times []time.Time) {
	for _, days := range ages {
		times = append(times, time.Now().Add(-time.Duration(days)*24*time.Hour))
	}
	return times
}

func TestLowerRetentionDeletesWhatItsPreviewSays(t *testing.T) {
	f := startTopicPages(t, "log.retention.ms", "-1")
	for topic, settings := range map[string]string{
		"whole": "segment.ms=30d", "daily": "segment.ms=1h", "held": "segment.ms=1h\ngregor.retention.groups=g",
	} {
		f.Form("/topics", "name", topic, "settings", settings).Want(303)
		f.write(topic, 0, daysAgo(4, 3, 2, 0)...)
	}
	lower := []string{"action", "set", "name", "retention.ms", "value", "1d"}

	f.Form("/brokers/default/settings", "action", "set", "name", "log.retention.ms", "value", "1d").
		Want(200, "This deletes up to 3 of at most 12 records")
	f.Form("/topics/held/settings", lower...).Want(200, "This deletes 0 of 4 records now.", "still keeps 3 records")

	whole := f.Form("/topics/whole/settings", lower...).Want(200, "This deletes 0 of 4 records now.", "still keeps 3 records")
	f.Get(attribute(t, whole, `href="([^"]+)">Preview that trim`)).Want(200, "3 records to delete")
	f.Form("/topics/whole/settings", append(lower, "plan", planOf(whole))...).Want(303)

	daily := f.Form("/topics/daily/settings", lower...).Want(200, "This deletes 3 of 4 records").Without("still keeps")
	f.want(f.starts("daily"), "[0]")
	f.Form("/topics/daily/settings", append(lower, "plan", planOf(daily))...).Want(303)
	waittest.Until(t, func() error { return waittest.Equal(fmt.Sprint(f.starts("daily")), "[3]") })
	f.want(f.starts("whole"), "[0]")
}

func TestNewTopicTakesUnitsAndDoubtsAForgottenOne(t *testing.T) {
	f := startTopicPages(t)
	f.Form("/topics", "name", "week", "settings", "retention.ms=7d").Want(303)
	f.want(f.setting("/topics/week", "retention.ms"), "604800000 topic")
	f.Form("/topics", "name", "blink", "settings", "retention.ms=7").Want(200, "less than a second", "write 7d")
	f.want(f.names(""), "week")
}

func TestResetSaysWhatItCannotReplayAndWhereElseItMoves(t *testing.T) {
	f := startGroupPages(t) // the records are an hour apart, and the last is an hour old
	f.commit("g", "t", 9, 1)
	f.Post(topicsAPI+"/t/trim", `{"before":8,"partitions":"0"}`).Want(200)
	f.Get("/groups/g/reset?to=time&value=90m").Want(200).Without("deleted")
	f.Get("/groups/g/reset?to=time&value=20h").Want(200, "The oldest record of t-0", "in the 18 hours").Without("record of t-1")
	f.Post(topicsAPI+"/t/trim", `{"before":"end","partitions":"1"}`).Want(200)
	f.Get("/groups/g/reset?to=time&value=20h").Want(200, "All records of t-1 have been deleted")

	f.Get("/groups/g/reset?to=offset&value=8").Want(200, "goes back in 1 of them, and forward in 1")
	f.Get("/groups/g/reset?to=offset&value=8&topics=t-0").Want(200, "Reset 1 offset").Without("goes back")
}

func TestGroupsOfAQueueSayWhatTheirDeletionDoes(t *testing.T) {
	f := startGroupPages(t)
	f.kafka.CreateTopic("jobs", 1)
	f.kafka.CreateTopic("dlq.jobs", 1)
	configureQueue(f.Client)
	f.write("jobs", 0, 5)
	reset := `{"offset":3,"topics":["jobs"],"share":true}`
	waittest.Until(t, func() error { return waittest.Equal(f.reset("w", reset).Status, 200) })
	f.Get("/groups/w/delete").Want(200, "belongs to queue &#34;jobs&#34;", "skips up to 2 waiting jobs")
	f.Do("PATCH", "/api/v1/groups/w/settings", `{"settings":{"share.auto.offset.reset":"earliest"}}`).Want(200)
	f.Get("/groups/w/delete").Want(200, "runs up to 3 finished jobs again")

	const replays = "/groups/gregor-replay:jobs:w"
	writeDeadLetter(f.Client, "w", 1, "a")
	f.Post(replayAPI, "").Want(200, `"replayed":1`)
	f.Get("/groups").Want(200, "replays of the queue")
	f.Get(replays).Want(200, "which dead letters", `href="/queues/jobs/w"`)
	f.Get(replays+"/delete").Want(409, "gregor queue delete").Without(`name="confirm"`)
	f.Do("DELETE", "/api/v1"+replays, "").Want(409)
	f.Get("/api/v1"+queuePage).Want(200, `"failed":0`)
}

func TestCancelledMoveKeepsItsPreferredLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 3, webtest.Settings("replica.fetch.max.bytes", "1")...).OnZooKeeper().StartAll()
		cluster.CreateTopic("a", []int32{1, 2})
		f := topicPages{webtest.For(cluster.Brokers[0]), cluster.Brokers[1].Dial()}
		for range 6 {
			large := kafkatest.NewRecord("k", strings.Repeat("x", 500_000), time.Now().UnixMilli())
			f.want(f.kafka.Produce("a", 0, kafkatest.Batch(t, batch.None, large)).ErrorCode, "0")
		}
		awaitReplicas := func(want string) {
			t.Helper()
			waittest.Until(t, func() error { return waittest.Equal(fmt.Sprint(f.partitions("a", "").Items[0].Replicas), want) })
		}
		f.Get("/moves/new?topics=a-0&to=away_from&value=9").Want(200, "Broker 9 is not running", "No replica has to move")
		f.Post("/api/v1/moves", `{"topics":["a"],"away_from":[1],"throttle":"1KiB"}`).Want(200)
		waittest.Until(t, func() error { return waittest.Equal(len(f.partitions("a", "").Items[0].Replicas), 3) })
		preview := f.Get("/moves/cancel").Want(200, `<td class="nowrap">1,2</td>`)
		f.Form("/moves/cancel", "plan", planOf(preview), "confirm", "cancel").Follow().Want(200, "Cancelled 1 move.")
		awaitReplicas("[1 2]")
	})
}

func TestTheTopicOfTheRegistryIsMarkedAndRefusedAtOnce(t *testing.T) {
	f := startWithRegistry(t)
	f.register("t-value", "n", "int")
	f.Get("/topics").Want(200, "Holds the schema registry")
	f.Get("/topics/_schemas").Want(200, "This topic holds the schema registry")
	f.Get("/topics/_schemas/delete").Want(409, "cannot be deleted").Without(`name="confirm"`)
	f.Get("/topics/t/delete").Want(200, `name="confirm"`)
}

func TestACLPagesSayWhomAndWhatARuleConcerns(t *testing.T) {
	c, _ := startAccess(t)
	admin, alice := c.As("admin"), c.As("alice")
	for _, user := range []string{"alice", "alice2"} {
		admin.Post("/api/v1/acls", `{"principal":"User:`+user+`","operation":"read","resource_type":"topic","resource_name":"t"}`).
			Want(200, `"warnings":[]`)
	}
	own := attribute(t, admin.Get("/users?q=alice"), `href="(/acls\?[^"]+)"`)
	admin.Get(own).Want(200, "1 of 1").Without("alice2", "no such SCRAM user")
	admin.Get("/acls?q=alice2").Want(200, "no such SCRAM user")
	admin.Get("/acls/add?preview=1&principal=User:alice&operation=READ&resource_type=TOPIC&resource_name=a,+b").
		Want(200, "no topic can have this name")

	alice.Post("/api/v1/users", `{"name":"eve","password":"x"}`).Want(403)
	denials := admin.Get("/denials?q=ALTER").Want(200, "Make administrator", "Console or command").Without("gregor-29000")
	admin.Get(attribute(t, denials, `href="(/acls/add[^"]+)"`)).Want(200, "This makes User:alice an administrator")

	admin.Get("/users/add").Want(200).Without(`name="password"`)
	admin.Get("/users/add?name=alice2").Want(200, "Nothing has changed yet", "READ", `name="password"`)
}
