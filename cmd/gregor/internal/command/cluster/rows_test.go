package cluster

import (
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol/placement"
)

func TestNoTopicHidesAnother(t *testing.T) {
	var ids []placement.ID
	add := func(topic string, partitions int32) {
		for n := range partitions {
			ids = append(ids, placement.ID{Topic: topic, Partition: n})
		}
	}
	add("__consumer_offsets", 50)
	add("clicks", 30)
	add("orders", 2)
	var out strings.Builder
	err := terminal.WritePage(&out, func(p *terminal.Page) {
		showRows(p, ids, func(id placement.ID) placement.ID { return id }, func(id placement.ID) { p.Row(id) })
	})
	const end = "clicks-17\norders-0\norders-1\nand 62 more (12 of clicks, 50 of __consumer_offsets); --format json lists all\n"
	if got := out.String(); err != nil || !strings.HasPrefix(got, "clicks-0\n") || !strings.HasSuffix(got, end) {
		t.Errorf("got %v:\n%s", err, got)
	}
	rows, _ := shown(append(ids[:50], ids[80:]...), func(id placement.ID) placement.ID { return id })
	if len(rows) != shownRows || rows[0].Topic != "orders" {
		t.Errorf("with room for internal partitions, the rows are %v", rows)
	}
}
