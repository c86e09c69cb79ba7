package settingsweb

import (
	"html/template"
	"math"
	"strconv"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/inspect/configview"
)

// table is the argument of the template "settings table".
type table struct {
	View  ui.View
	Items []configview.Setting
}

// breakableKey lets a line break after each dot of a key, so that a phone has room for the value.
func breakableKey(name string) template.HTML {
	return template.HTML(strings.ReplaceAll(template.HTMLEscapeString(ui.Text(name)), ".", ".<wbr>"))
}

// valueHint gives a large number of milliseconds or bytes in readable units. It is empty for other values,
// except for a small retention, which is often a forgotten unit.
func valueHint(name string, value *string) string {
	if value == nil {
		return ""
	}
	millis, bytes := strings.HasSuffix(name, ".ms"), strings.HasSuffix(name, ".bytes")
	retention := strings.Contains(name, "retention")
	switch n, err := strconv.ParseInt(*value, 10, 64); {
	case err != nil:
	case n == math.MaxInt64, n == -1 && (millis || bytes):
		return "no limit"
	case millis && n >= 1000, millis && n > 0 && retention:
		return ui.Millis(float64(n))
	case bytes && n >= 1024, bytes && n > 0 && retention:
		return ui.Bytes(float64(n))
	}
	return ""
}
