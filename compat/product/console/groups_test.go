package console

import (
	"net/http"
	"testing"
)

func groups(_ *testing.T, b *browser) {
	b.open("/groups")
	b.see("billing", "shipping", shownHostile, "Healthy")
	b.audit("groups")
	b.follow("Lag")
	b.waitFor(`document.querySelector("th[aria-sort=descending]").innerText.startsWith("Lag")`)
	b.submit("Filter", "verdict", "affected")
	b.see("No group matches")
	b.submit("Filter", "verdict", "", "state", "Stable")
	b.miss("shipping")

	b.follow("billing")
	b.see("billing-1", "billing-2", "Rebalances")
	b.waitFor(`document.querySelector(".why") && document.querySelector(".timeline li")`)
	b.audit("group")

	b.follow("Groups")
	b.follow(shownHostile)
	b.waitFor(`document.querySelector("h1").innerText === %s`, shownHostile)
	b.audit("group-hostile")

	b.follow("Groups")
	b.follow(longest[:120] + "…")
	b.see("Offsets")
	b.audit("group-long")
}

func resetOffsets(b *browser, client outside) {
	const lag = `[...document.querySelectorAll(".tiles dt")].find((dt) => dt.innerText === "Lag").nextSibling.innerText`
	b.open("/groups/shipping")
	b.waitFor(lag + ` === "150"`)
	b.follow("Reset offsets")
	b.submit("Preview", "to", "offset", "value", "100")
	b.see("Nothing has changed yet", "goes back in 3 of them")
	b.audit("reset")

	b.fill("Reset 3 offsets", "confirm", "another group")
	b.load(http.StatusBadRequest, b.mouse("Reset 3 offsets"))
	b.waitFor(`document.querySelector("[role=alert]")`)
	b.submit("Reset 3 offsets", "confirm", "shipping")
	b.waitFor(lag + ` === "300"`)
	client.want("the offsets", client.committed("shipping", "orders"), "[100 100 100]")
}

// deleteGroup takes a group whose id has a meaning of its own in a URL.
func deleteGroup(b *browser, client outside) {
	b.follow("Groups")
	b.follow("..")
	b.follow("Delete group")
	b.audit("delete-group")
	b.submitTwice("Delete group", "confirm", "..")
	b.waitFor(`location.pathname === "/groups" && !document.querySelector("a[href='/groups/~..']")`)
	client.want("the offsets", client.committed("..", "untrusted"), "[]")
}
