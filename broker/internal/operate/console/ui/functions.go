package ui

import (
	"fmt"
	"html/template"
	"reflect"
	"time"

	"gregor/broker/internal/operate/console/web"
	"gregor/internal/admin/consequence"
)

const (
	// maxName is the number of characters of an id that a table or a heading shows.
	maxName = 120
	// maxUnbroken is the length up to which a table keeps an id on one line.
	maxUnbroken = 24
)

// functions returns what every template can call. The package comment describes them.
func functions() template.FuncMap {
	return template.FuncMap{
		"bytes":        numeric(Bytes),
		"count":        numeric(Count),
		"compact":      numeric(Compact),
		"rate":         numeric(Rate),
		"byteRate":     numeric(ByteRate),
		"millis":       numeric(Millis),
		"duration":     numeric(func(nanos float64) string { return Millis(nanos / float64(time.Millisecond)) }),
		"consequence":  func(operation consequence.Operation) string { return consequence.Of(operation).Sentence() },
		"plural":       plural,
		"time":         timeElement("second", "2006-01-02 15:04:05 UTC"),
		"exactTime":    timeElement("millisecond", "2006-01-02 15:04:05.000 UTC"),
		"clock":        timeElement("minute", "15:04 UTC"),
		"ago":          ago,
		"text":         func(value any) string { return Text(stringOf(value)) },
		"multiline":    func(value any) string { return Multiline(stringOf(value)) },
		"clip":         func(limit int, value any) string { return clip(limit, stringOf(value)) },
		"name":         func(value any) template.HTML { return name(stringOf(value)) },
		"topicURL":     TopicURL,
		"groupURL":     GroupURL,
		"queueURL":     QueueURL,
		"verdictBadge": verdictBadge,
		"topicLink":    func(topic string) template.HTML { return link(TopicURL(topic), topic) },
		"groupLink":    func(group string) template.HTML { return link(GroupURL(group), group) },
		"retention":    retention,
		"sparkline":    sparkline,
	}
}

// TopicURL returns the path of a topic's records.
func TopicURL(topic string) string { return "/topics/" + web.Segment(topic) }

// GroupURL returns the path of a group's page.
func GroupURL(group string) string { return "/groups/" + web.Segment(group) }

// QueueURL returns the path of a queue's page.
func QueueURL(topic, group string) string {
	return "/queues/" + web.Segment(topic) + "/" + web.Segment(group)
}

func name(id string) template.HTML {
	if id == "" {
		return `<span class="muted">(empty)</span>`
	}
	text, class := Text(clip(maxName, id)), "name"
	if len(text) > maxUnbroken {
		class += " long"
	}
	return markup(`<bdi class="%s">%s</bdi>`, class, text)
}

func link(url, id string) template.HTML {
	return markup(`<a href="%s">`, url) + name(id) + "</a>"
}

// markup formats HTML from a constant format and values, which it escapes.
func markup(format string, values ...string) template.HTML {
	escaped := make([]any, len(values))
	for i, value := range values {
		escaped[i] = template.HTMLEscapeString(value)
	}
	return template.HTML(fmt.Sprintf(format, escaped...))
}

// timeElement returns a function that prints a time in UTC, which the script changes to the browser's zone.
func timeElement(precision, layout string) func(any) template.HTML {
	return func(value any) template.HTML {
		t := timeOf(value)
		if t.IsZero() {
			return missing
		}
		return markup(`<time datetime="%s" data-local="%s">%s</time>`, t.Format(machineTime), precision, t.Format(layout))
	}
}

func ago(value any) template.HTML {
	t := timeOf(value)
	if t.IsZero() {
		return missing
	}
	return markup(`<time datetime="%s" title="%s">%s</time>`,
		t.Format(machineTime), t.Format("2006-01-02 15:04:05 UTC"), relative(time.Since(t)))
}

// machineTime is RFC 3339 with the milliseconds that HTML allows.
const machineTime = "2006-01-02T15:04:05.000Z"

func timeOf(value any) time.Time {
	t, _ := indirect(value).(time.Time)
	return t.UTC()
}

func stringOf(value any) string {
	switch value := indirect(value).(type) {
	case nil:
		return ""
	case []byte:
		return string(value)
	default:
		return fmt.Sprint(value)
	}
}

// indirect returns what value points to, nil for a nil pointer, and any other value as it is.
func indirect(value any) any {
	pointer := reflect.ValueOf(value)
	if pointer.Kind() != reflect.Pointer {
		return value
	}
	if pointer.IsNil() {
		return nil
	}
	return pointer.Elem().Interface()
}

// numeric lets format take every kind of number.
func numeric(format func(float64) string) func(any) (string, error) {
	return func(value any) (string, error) {
		if value = indirect(value); value == nil {
			return missing, nil
		}
		number, float := reflect.ValueOf(value), reflect.TypeFor[float64]()
		if !number.CanConvert(float) {
			return "", fmt.Errorf("%T is not a number", value)
		}
		if n := number.Convert(float).Float(); known(n) {
			return format(n), nil
		}
		return missing, nil
	}
}

func plural(n any, noun string) (string, error) {
	count, err := numeric(Count)(n)
	if count != "1" {
		noun += "s"
	}
	return count + " " + noun, err
}
