package integration_test

import (
	"fmt"
	"testing"
)

func TestATopicOpensWithItsGroupsAndTheirLagInIt(t *testing.T) {
	f := startGroupPages(t)
	for topic, records := range map[string]int{"here": 20, "elsewhere": 300} {
		f.kafka.CreateTopic(topic, 1, "retention.ms", "-1")
		f.write(topic, 0, records)
	}
	f.Get("/topics/here").Want(200, "20 records in 1 partition", "No group reads")
	for i := range 6 {
		f.commit(fmt.Sprint("reader-", i), "here", int64(3+i))
	}
	f.commit("reader-5", "elsewhere", 0)
	f.commit("reader-0", "elsewhere", 0)
	f.commit("stranger", "elsewhere", 0)
	f.Get("/topics/here").Want(200, "reader-0", `class="num">17</td>`, "Show all 6").Without("reader-5", "stranger")
	f.Get("/topics/here?partition=0").Want(200).Without("reader-0")
}
