package console

import (
	"net/http"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

// TestConsole visits a broker without login: first empty, then with a workload. Later steps see what earlier ones did.
func TestConsole(t *testing.T) {
	t.Parallel()
	address, registry := harness.FreeAddr(t), harness.FreeAddr(t)
	broker := harness.Start(t, harness.Config{
		Flags: []string{"--http", address, "--registry", registry},
		Set:   []string{"group.initial.rebalance.delay.ms=0"},
	})
	b := startBrowser(t, "http://"+address)
	b.step("first steps", func(_ *testing.T, b *browser) { firstSteps(b, broker.Addr()) })
	pasteCommands(t, b.origin, broker.Addr())

	firstOrder := runShop(t, broker)
	b.step("topics", topics)
	b.step("create a topic", func(t *testing.T, b *browser) { createTopic(b, outside{t, broker}) })
	b.step("produce", func(t *testing.T, b *browser) { produceRecord(b, outside{t, broker}) })
	b.step("records", records)
	b.step("jump", func(_ *testing.T, b *browser) { jump(b, firstOrder) })
	b.step("search by key", searchByKey)
	b.step("search against a consumer", func(t *testing.T, b *browser) { searchAgainstConsumer(t, b, broker, firstOrder) })
	b.step("live tail", func(t *testing.T, b *browser) { liveTail(t, b, broker.Client(t)) })
	b.step("hostile records", hostileRecords)
	b.step("dead letters", func(t *testing.T, b *browser) { deadLetters(t, b, broker) })
	b.step("partitions", partitions)
	b.step("settings", settings)
	b.step("why", whyTopic)
	b.step("delete a topic", func(t *testing.T, b *browser) { deleteTopic(b, outside{t, broker}) })
	b.step("refresh", func(t *testing.T, b *browser) { refresh(t, b, broker) })
	b.step("groups", groups)
	b.step("reset offsets", func(t *testing.T, b *browser) { resetOffsets(b, outside{t, broker}) })
	b.step("delete a group", func(t *testing.T, b *browser) { deleteGroup(b, outside{t, broker}) })
	b.step("queues", func(t *testing.T, b *browser) { queues(t, b, broker) })
	b.step("transactions", transactions)
	b.step("figures against a client", func(t *testing.T, b *browser) { figuresAgainstClient(t, b, broker) })
	b.step("administration", func(t *testing.T, b *browser) { administration(b, outside{t, broker}) })
	b.step("previewed changes", func(t *testing.T, b *browser) { previewedChanges(t, b, broker) })
	b.step("schemas", func(t *testing.T, b *browser) { schemas(t, b, registry) })
	b.step("decoded records", func(t *testing.T, b *browser) { decodedRecords(t, b, broker) })
	b.step("clients", func(t *testing.T, b *browser) { clients(t, b, broker) })
	b.step("brokers", brokers)
	b.step("missing page", missingPage)
	b.step("theme", theme)
	b.step("without scripts", withoutScripts)
	b.step("overview", overview)
	pasteCommands(t, b.origin, broker.Addr())
}

func firstSteps(b *browser, kafkaAddress string) {
	b.open("/")
	b.see("First steps", kafkaAddress)
	b.audit("first-steps")
	// The button shows its answer only for a moment.
	eval[chromedp.Void](b, `new MutationObserver(() => (probe.copied ||= document.body.innerText.includes("Copied")))
		.observe(document.body, { childList: true, subtree: true })`)
	b.click("Copy")
	b.waitFor("probe.copied")
	for _, section := range []string{"Topics", "Schemas", "Groups", "Queues", "Transactions", "Clients"} {
		b.follow(section)
		b.waitFor(`document.querySelector(".empty")`)
	}
}

func overview(_ *testing.T, b *browser) {
	b.open("/")
	b.waitFor(`document.querySelector(".chart .line")`)
	b.audit("overview")
	point := eval[[2]float64](b, `probe.pointOf(document.querySelector(".plot svg"))`)
	run(b, chromedp.MouseEvent("mouseMoved", point[0], point[1]))
	b.waitFor(`document.querySelector(".moment").textContent`)
	b.follow("Last day")
	b.waitFor(`document.querySelector(".segments [aria-current=true]").textContent === "Last day"`)
}

func transactions(_ *testing.T, b *browser) {
	b.follow("Transactions")
	b.see("payments-1", "payments-0", shownHostile)
	b.audit("transactions")
	b.follow(shownHostile)
	b.see("untrusted-0", "Records waiting")
	b.audit("transaction")
}

func clients(t *testing.T, b *browser, broker *harness.Broker) {
	for id, topic := range map[string]string{"uploader": "orders", hostile + longest[:150]: longest} {
		client := broker.Client(t, kgo.ClientID(id), kgo.SoftwareNameAndVersion(longest, "1.0"),
			kgo.ProducerBatchMaxBytes(4<<20), kgo.ProducerBatchCompression(kgo.NoCompression()))
		if client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, 1500000)}).FirstErr() == nil {
			t.Fatal("a record above max.message.bytes was accepted")
		}
	}
	fits := func() {
		t.Helper()
		for _, width := range []int64{1100, 1280, 1400} {
			b.show(screen{width, 900, "light"})
			cut := eval[int](b, `Math.max(...[...document.querySelectorAll(".scroll")].map(e => e.scrollWidth - e.clientWidth))`)
			if cut > 0 {
				t.Errorf("%s: %d px of the table are cut off at %d px", eval[string](b, "location.pathname"), cut, width)
			}
		}
		b.show(desktopLight)
	}
	b.follow("Clients")
	b.see("Busiest applications", "storefront", "billing", shownHostile)
	b.waitFor(`!document.getElementById("clients").innerText.includes(%s)`, "billing-1")
	b.audit("clients")
	fits()
	b.filter("billing")
	b.miss("storefront")
	b.follow("billing")
	b.see("billing-1", "billing-2")
	b.miss("storefront")
	b.follow("Connections")
	b.see("storefront", "billing-1", shownHostile)
	b.audit("connections")
	fits()
	b.follow("Refusals")
	b.see("uploader", shownHostile, "a batch is too large", "max.message.bytes=2097152")
	b.audit("refused-writes")
	fits()
}

func brokers(_ *testing.T, b *browser) {
	b.follow("Brokers")
	b.see("Running", "Log directories")
	b.audit("brokers")
}

func missingPage(_ *testing.T, b *browser) {
	b.load(http.StatusNotFound, chromedp.Navigate(b.origin+"/groups/%3Cimg%20data-injected%3E"))
	b.see("<img data-injected>")
	b.audit("missing")
}

func refresh(t *testing.T, b *browser, broker *harness.Broker) {
	b.open("/topics")
	b.click("Live")
	broker.Create(t, 1, nil, "refunds")
	b.click("Paused") // resuming refreshes at once
	b.see("refunds")
}

func theme(t *testing.T, b *browser) {
	background := func() string { return eval[string](b, "getComputedStyle(document.body).backgroundColor") }
	b.open("/brokers")
	light := background()
	b.click("Switch theme")
	b.follow("Clients")
	if background() == light {
		t.Error("the next page has forgotten the dark theme")
	}
	b.click("Switch theme")
	if background() != light {
		t.Error("the theme does not switch back")
	}
}

func withoutScripts(_ *testing.T, b *browser) {
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	defer call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{})
	b.open("/groups")
	b.miss("Switch theme")
	run(b, chromedp.Focus(chromedp.CSS("input[type=search]")))
	b.load(http.StatusOK, chromedp.KeyEvent("billing\r"))
	b.miss("analytics")
	b.see("billing")
}

// filter types into the search box, which the key "/" reaches.
func (b *browser) filter(text string) {
	b.t.Helper()
	call(b, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: "/", Text: "/"})
	run(b, chromedp.KeyEvent(text))
	b.waitFor(`new URL(location).searchParams.get("q") === %s`, text)
}
