package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"gregor/compat/deps"
	"gregor/compat/internal/poll"
)

// patience catches a hang. It measures nothing.
const patience = time.Minute

// browser is one tab on one console. Its methods end the test when they fail.
type browser struct {
	t      *testing.T
	tab    context.Context
	origin string
	axe    string // the source of axe-core

	mu         sync.Mutex
	complaints []string
}

// startBrowser starts Chromium for the console at origin, with further flags.
func startBrowser(t *testing.T, origin string, flags ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	chromium, err := deps.Chromium(t.Context())
	check(t, err)
	axe, err := deps.Axe(t.Context())
	check(t, err)
	flags = append(flags, chromedp.DefaultExecAllocatorOptions[:]...)
	flags = append(flags, chromedp.ExecPath(chromium), chromedp.DisableGPU, chromedp.StartTimeout(patience),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	process, stop := chromedp.NewExecAllocator(context.Background(), flags...)
	t.Cleanup(stop)
	tab, closeTab := chromedp.NewContext(process)
	t.Cleanup(closeTab)

	b := &browser{t: t, tab: tab, origin: origin, axe: readFile(t, axe)}
	check(t, chromedp.Listen(tab, b.watch))
	t.Cleanup(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, complaint := range b.complaints {
			t.Error(complaint)
		}
	})
	call(b, page.AddScriptToEvaluateOnNewDocument,
		page.AddScriptToEvaluateOnNewDocumentParams{Source: readFile(t, "testdata/probe.js")})
	call(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	// The headless shell denies what a desktop browser allows after a click.
	_, err = chromedp.CallBrowser(tab, cdpbrowser.SetPermission, cdpbrowser.SetPermissionParams{
		Permission: &cdpbrowser.PermissionDescriptor{Name: "clipboard-write"}, Setting: "granted",
	})
	check(t, err)
	b.show(desktopLight)
	return b
}

// watch collects what no page may cause. Chromium logs violations of the content security policy as errors.
func (b *browser) watch(event any) {
	var complaint string
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		complaint = fmt.Sprint("exception: ", e.ExceptionDetails.Text, " ", e.ExceptionDetails.Exception.Description)
	case *log.EventEntryAdded:
		if e.Entry.Level == "error" && e.Entry.Source != "network" {
			complaint = fmt.Sprintf("%s: %s", e.Entry.URL, e.Entry.Text)
		}
	case *network.EventRequestWillBeSent:
		if url := e.Request.URL; !strings.HasPrefix(url, b.origin+"/") && !strings.HasPrefix(url, "data:") {
			complaint = "request to another host: " + url
		}
	case *network.EventResponseReceived:
		if e.Type != "Document" && e.Response.Status >= http.StatusBadRequest {
			complaint = fmt.Sprintf("%s: status %d", e.Response.URL, e.Response.Status)
		}
	}
	if complaint != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.complaints = append(b.complaints, complaint)
	}
}

// step runs a part of a test as a subtest, in the same tab.
func (b *browser) step(name string, run func(*testing.T, *browser)) {
	parent := b.t
	defer func() { b.t = parent }()
	parent.Run(name, func(t *testing.T) {
		b.t = t
		run(t, b)
	})
}

func run[T any](b *browser, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.tab, patience)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	check(b.t, err)
	return result
}

func call[P, R any](b *browser, command cdp.Command[P, R], params P) {
	b.t.Helper()
	_, err := chromedp.Call(b.tab, command, params)
	check(b.t, err)
}

// eval evaluates JavaScript in which each %s stands for an argument as JSON.
func eval[T any](b *browser, format string, args ...any) T {
	b.t.Helper()
	literals := make([]any, len(args))
	for i, arg := range args {
		literal, err := json.Marshal(arg)
		check(b.t, err)
		literals[i] = literal
	}
	return run(b, chromedp.Evaluate[T](fmt.Sprintf(format, literals...), chromedp.EvalAwaitPromise))
}

// load runs an action that leads to another page, which must have the given status.
func (b *browser) load(status int, action chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.tab, patience)
	defer cancel()
	response, err := chromedp.RunResponse(ctx, action)
	check(b.t, err)
	if int(response.Status) != status {
		b.t.Fatalf("%s has status %d, want %d:\n%s", response.URL, response.Status, status, b.text())
	}
}

func (b *browser) open(path string) {
	b.t.Helper()
	b.load(http.StatusOK, chromedp.Navigate(b.origin+path))
}

// mouse returns a click on the link, button or summary with the given text.
func (b *browser) mouse(text string) chromedp.Action[chromedp.Void] {
	b.t.Helper()
	point := eval[[2]float64](b, "probe.pointOf(probe.control(%s))", text)
	return chromedp.MouseClickXY(point[0], point[1])
}

// click clicks a control that stays on the page.
func (b *browser) click(text string) {
	b.t.Helper()
	run(b, b.mouse(text))
}

// follow clicks a link or button that loads a page.
func (b *browser) follow(text string) {
	b.t.Helper()
	b.load(http.StatusOK, b.mouse(text))
}

// fill sets fields, given as names and values in turn, in the form of a button.
func (b *browser) fill(button string, fields ...string) {
	b.t.Helper()
	eval[chromedp.Void](b, "probe.fill(%s, %s ?? [])", button, fields)
}

// submit fills in a form and sends it.
func (b *browser) submit(button string, fields ...string) {
	b.t.Helper()
	b.fill(button, fields...)
	b.follow(button)
}

func (b *browser) text() string {
	b.t.Helper()
	return eval[string](b, `document.querySelector("main").innerText.replace(/\s+/g, " ")`)
}

// waitFor waits until a JavaScript condition holds.
func (b *browser) waitFor(format string, args ...any) {
	b.t.Helper()
	b.waitUpTo(patience, format, args...)
}

func (b *browser) waitUpTo(limit time.Duration, format string, args ...any) {
	b.t.Helper()
	poll.Until(b.t, limit, func() error {
		if !eval[bool](b, "(async () => Boolean("+format+"))()", args...) {
			return fmt.Errorf("%s with %q does not hold on this page:\n%s", format, args,
				eval[string](b, `document.body?.innerText ?? ""`))
		}
		return nil
	})
}

// see waits until the page shows each of texts.
func (b *browser) see(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.waitFor("document.body.innerText.includes(%s)", text)
	}
}

// miss waits until the page shows none of texts.
func (b *browser) miss(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.waitFor("!document.body.innerText.includes(%s)", text)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return string(content)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
