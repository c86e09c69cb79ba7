package console

import (
	"net/http"
	"testing"
)

func topics(_ *testing.T, b *browser) {
	b.open("/topics")
	b.see("orders", "page-views", "Compacted")
	b.miss("__consumer_offsets")
	b.audit("topics")
	b.follow("Show internal topics")
	b.see("__consumer_offsets")
	b.filter("ord")
	b.miss("page-views")
	b.see("orders")
	b.follow("Hide internal topics")
	b.miss("page-views")

	b.open("/topics?limit=4")
	b.miss("untrusted")
	b.follow("Next page")
	b.see("untrusted")
	b.follow("First page")
	b.see("customers")
}

func createTopic(b *browser, client outside) {
	b.open("/topics")
	b.follow("New topic")
	b.fill("Create topic", "name", "no spaces", "partitions", "2", "settings", "retention.ms=1h")
	b.load(http.StatusBadRequest, b.mouse("Create topic"))
	b.audit("create-topic")
	b.submitTwice("Create topic", "name", "invoices") // the refused form has kept the other fields
	b.see("Created topic invoices.")
	client.want("the partitions", client.partitions("invoices"), "2")
	b.follow("Partitions")
	b.see("2 of 2", "1 h")
}

func partitions(_ *testing.T, b *browser) {
	b.open("/topics/orders/partitions")
	b.click("Open or close a partition")
	b.submit("Close partition", "partition", "1")
	b.see("Closed for producers")
	b.click("Open or close a partition")
	b.audit("partitions")
	b.submit("Open partition", "partition", "1")
	b.miss("Closed for producers")
}

func settings(_ *testing.T, b *browser) {
	b.open("/topics/invoices/settings")
	b.follow("max.message.bytes")
	b.fill("Save setting", "value", hostile)
	b.load(http.StatusBadRequest, b.mouse("Save setting"))
	b.submit("Save setting", "value", "123456")
	b.see("123456")
	b.follow("max.message.bytes")
	b.audit("settings")
	b.follow("Reset to 1048588")
	b.miss("123456")
}

func whyTopic(_ *testing.T, b *browser) {
	b.open("/topics/payments/partitions")
	b.follow("Retention")
	b.see("payments-1", "Active")
	b.audit("why")
	b.submit("Explain partition", "partition", "2")
	b.miss("Partition 0")
}

func deleteTopic(b *browser, client outside) {
	b.open("/topics/invoices/settings")
	b.follow("Delete topic")
	b.fill("Delete permanently", "confirm", "orders")
	b.load(http.StatusBadRequest, b.mouse("Delete permanently"))
	b.audit("delete-topic")
	b.submit("Delete permanently", "confirm", "invoices")
	b.waitFor(`location.pathname === "/topics" && !document.querySelector("a[href='/topics/invoices']")`)
	client.want("the partitions", client.partitions("invoices"), "0")
}
