package console

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

var screenshots = flag.String("screenshots", "", "save every page that is checked in this `directory`")

// screen is a way to look at a page.
type screen struct {
	width, height int64
	theme         string
}

var desktopLight = screen{1440, 900, "light"}

func (b *browser) show(s screen) {
	b.t.Helper()
	run(b, chromedp.EmulateViewport(s.width, s.height))
	call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: s.theme},
		{Name: "prefers-reduced-motion", Value: "reduce"}, // contrast cannot be measured in the middle of a fade
	}})
}

// audit checks the page in both themes and at both widths. The name is that of its screenshots.
func (b *browser) audit(name string) {
	b.t.Helper()
	if eval[bool](b, "!globalThis.axe") {
		run(b, chromedp.Evaluate[chromedp.Void](b.axe))
	}
	// A region that is replaced while axe-core measures it would be reported with the wrong colours.
	eval[chromedp.Void](b, "probe.freeze(true)")
	screens := []screen{{360, 740, "light"}, {1440, 900, "dark"}, {360, 740, "dark"}, desktopLight}
	if *screenshots == "" {
		screens = screens[2:] // the theme sets the colours, and the width the layout
	}
	for _, s := range screens {
		b.show(s)
		view := fmt.Sprintf("%s-%d-%s", name, s.width, s.theme)
		for _, fault := range eval[[]string](b, "probe.faults(%s)", s == desktopLight) {
			b.t.Errorf("%s: %s", view, fault)
		}
		if *screenshots != "" {
			b.screenshot(view)
		}
	}
	eval[chromedp.Void](b, "probe.freeze(false)")
}

func (b *browser) screenshot(name string) {
	b.t.Helper()
	eval[chromedp.Void](b, "scrollTo(0, 0)")
	check(b.t, os.MkdirAll(*screenshots, 0o755))
	check(b.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), run(b, chromedp.FullScreenshot(100)), 0o644))
}
