package console

import (
	"net/http"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// tokyo is the browser's time zone.
var tokyo = time.FixedZone("Asia/Tokyo", 9*60*60)

// topRow waits until the first record of the table has text in its row.
func (b *browser) topRow(text string) {
	b.t.Helper()
	b.waitFor(`document.querySelector("#rows > tr")?.innerText.includes(%s)`, text)
}

// expand opens the nth record of the table.
func (b *browser) expand(n int) {
	b.t.Helper()
	eval[chromedp.Void](b, `document.querySelectorAll("#rows td > details > summary")[%s].click()`, n)
}

func records(_ *testing.T, b *browser) {
	b.open("/topics/orders?limit=12")
	b.topRow("order-48599")
	b.expand(1)
	b.see(`"status": "shipped"`)
	b.seeHeader("source", "checkout")
	b.audit("records")
	b.waitFor(`(await (await fetch(probe.control("Download").href)).text()) === %s`, string(order(598).Value))
	b.follow("Older")
	b.topRow("order-48587")
	b.follow("Newer")
	b.topRow("order-48599")

	b.follow("Text")
	b.expand(0)
	b.waitFor(`document.querySelector("[open] pre").innerText.startsWith('{"id":48599,')`)
	b.follow("Hex")
	b.expand(0)
	b.waitFor(`document.querySelector("[open] pre").innerText.includes("7b 22 69 64")`)
}

func jump(b *browser, firstOrder time.Time) {
	b.open("/topics/orders")
	b.submit("Show records", "partition", "1", "offset", "10", "order", "oldest")
	b.topRow("order-48031")

	b.fill("Show records", "offset", "5000")
	b.load(http.StatusRequestedRangeNotSatisfiable, b.mouse("Show records"))
	b.follow("Go to offset 200")

	// The page shows times in the browser's zone, and so must take them in it.
	local := firstOrder.Add(100 * time.Second).In(tokyo).Format(time.DateTime)
	b.submit("Show records", "partition", "", "offset", "", "time", local, "order", "oldest")
	b.topRow("order-48100")
	b.topRow(local)
}

func searchByKey(_ *testing.T, b *browser) {
	b.open("/topics/customers")
	b.submit("Search", "key", "7")
	b.waitFor(`document.querySelectorAll("#rows > tr").length === 12`)
	b.audit("search")
	b.submit("Search", "key", hostile)
	b.waitFor(`document.querySelector("#search-summary") && !document.querySelector("#rows > tr")`)
	b.follow("Clear the search")
	b.topRow("4859")

	b.open("/topics/customers?key=7&limit=5")
	b.follow("Older matches")
	b.see("5 of 12 matches", "Newest matches")
	b.open("/topics/customers?key=7&latest=true")
	b.waitFor(`document.querySelectorAll("#rows > tr").length === 1`)
	b.topRow(`"id":48557`)

	b.open("/topics/orders")
	b.click("More conditions")
	b.submit("Search", "text", "shipped", "field", "items.sku=A-198", "header", "source: checkout")
	b.waitFor(`document.querySelectorAll("#rows > tr").length === 2`)
	b.topRow("order-48598")
	b.audit("search-conditions")
	b.open("/topics/untrusted")
	b.click("More conditions")
	b.submit("Search", "key", "62 69 6e 61 72 79", "key_encoding", "hex")
	b.topRow("00 01 fe ff")
	b.submit("Search", "field", "id")
	b.see("not searched for fields")
}

func produceRecord(b *browser, client outside) {
	b.open("/topics/invoices")
	b.see("No records")
	b.follow("Produce a record")
	// Enter in a field writes nothing, so what is typed after it still arrives.
	eval[chromedp.Void](b, `document.addEventListener("submit", () => window.submitted = true)`)
	eval[chromedp.Void](b, `document.querySelector("[name=record_key]").focus()`)
	run(b, chromedp.KeyEvent("in\rvoice"))
	b.waitFor(`document.querySelector("[name=record_key]")?.value == "invoice" && !window.submitted`)
	b.fill("Produce", "record_key", "invoice-1", "record_value", `{"paid":true}`, "record_headers", "by: console")
	b.audit("produce")
	b.submitTwice("Produce")
	client.want("the records", client.offsets("invoices"), "1")
	b.topRow("invoice-1")
	b.topRow(`{"paid":true}`)
	b.expand(0)
	b.follow("Send again")
	b.fill("Produce", "record_key", "invoice/0b9f6c1e-7d52-4c3a-9e41-5a8d2f60c7b3/1", "record_value", `{"city":"Z\u00fcrich"}`)
	b.audit("send-again")
	b.follow("Produce")
	b.submit("Search", "text", `"city": "Zürich"`)
	b.topRow("Zürich")
	b.expand(0)
	b.seeHeader("by", "console")
	b.audit("sent-again")
}

func liveTail(t *testing.T, b *browser, producer *kgo.Client) {
	b.open("/topics/inventory")
	b.click("Live tail")
	b.see("new records appear")
	record := hostileRecord()
	record.Topic = "inventory"
	produce(t, producer, record)
	b.topRow(shownHostile)
	b.expand(0)
	b.see("Partition 0, offset 0", "paused while you look")
	b.audit("tail")

	produce(t, producer, &kgo.Record{Topic: "inventory", Key: []byte("while-paused")})
	b.click("Resume")
	b.topRow("while-paused")

	// On a small screen the table and its pause move into view, and the older records stay within reach.
	b.show(screen{1280, 800, "light"})
	b.open("/topics/page-views")
	b.click("Live tail")
	b.waitFor(`document.querySelector("#rows > tr:nth-child(12)").getBoundingClientRect().bottom < innerHeight`)
	eval[chromedp.Void](b, "scrollBy(0, 300)")
	b.waitFor(`probe.control("Pause").getBoundingClientRect().top >= 0`)
	b.click("Pause")
	b.see("paused")
	b.follow("Older")
	b.show(desktopLight)
}

func hostileRecords(_ *testing.T, b *browser) {
	b.open("/topics/untrusted?isolation=read_uncommitted")
	for n := range 4 {
		b.expand(n)
	}
	b.seeHeader(shownHostile, shownHostile)
	b.see("00 01 fe ff", "a tombstone", "Pending")
	b.audit("records-hostile")
}
