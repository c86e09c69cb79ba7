package debugview

import (
	"context"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const (
	maxWarnings = 200
	// maxAlike keeps a message that repeats from pushing out the others.
	maxAlike      = 20
	maxValueBytes = 2 << 10
)

// The log stays on the broker's machine, but these lines go into bug reports. So they lose whatever may have come from a
// client or a file: a password that was typed as a user name or stands on a line by itself, or the bytes of a request.
var (
	hiddenAttrs = []string{"user", "key", "value", "detail", "panic"}
	// hiddenText matches quoted text, even if it was cut short, and the arguments in a stack trace.
	hiddenText = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(\\.|[^"\\])*"?|0x[0-9a-f]{5,}`) })
)

// Warnings remembers the latest warnings and errors of a log. The zero value is ready for use.
type Warnings struct {
	mu      sync.Mutex
	records []slog.Record // the oldest first
}

// Handler returns a handler that passes everything on to next.
func (w *Warnings) Handler(next slog.Handler) slog.Handler {
	return &recorder{Handler: next, warnings: w}
}

func (w *Warnings) add(r slog.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	alike := 0
	for i := len(w.records) - 1; i >= 0; i-- {
		if w.records[i].Message == r.Message {
			alike++
		}
		if alike == maxAlike || i == 0 && len(w.records) == maxWarnings {
			w.records = slices.Delete(w.records, i, i+1)
			break
		}
	}
	w.records = append(w.records, r)
}

// String returns one line for each warning, the oldest first.
func (w *Warnings) String() string {
	w.mu.Lock()
	records := slices.Clone(w.records)
	w.mu.Unlock()
	var out strings.Builder
	lines := slog.NewTextHandler(&out, &slog.HandlerOptions{ReplaceAttr: hide})
	for _, r := range records {
		_ = lines.Handle(context.Background(), r) // a Builder does not fail
	}
	return out.String()
}

func hide(_ []string, a slog.Attr) slog.Attr {
	switch {
	case slices.Contains(hiddenAttrs, a.Key):
		return slog.String(a.Key, "[hidden]")
	case a.Value.Kind() == slog.KindString:
		return slog.String(a.Key, hiddenText().ReplaceAllString(a.Value.String(), "[hidden]"))
	}
	return a
}

type recorder struct {
	slog.Handler
	warnings *Warnings
	attrs    []slog.Attr
}

func (h *recorder) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		kept := slog.NewRecord(r.Time, r.Level, r.Message, 0)
		kept.AddAttrs(asText(slices.AppendSeq(slices.Clone(h.attrs), r.Attrs))...)
		h.warnings.add(kept)
	}
	return h.Handler.Handle(ctx, r)
}

// asText copies the values, because they may change later or refer to much memory.
func asText(attrs []slog.Attr) (texts []slog.Attr) {
	for _, a := range attrs {
		if value := a.Value.Resolve(); value.Kind() == slog.KindGroup {
			texts = append(texts, slog.GroupAttrs(a.Key, asText(value.Group())...))
		} else if a.Key != "" {
			text := value.String()
			texts = append(texts, slog.String(a.Key, strings.Clone(text[:min(len(text), maxValueBytes)])))
		}
	}
	return texts
}

func (h *recorder) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &recorder{h.Handler.WithAttrs(attrs), h.warnings, slices.Concat(h.attrs, attrs)}
}

func (h *recorder) WithGroup(name string) slog.Handler {
	return &recorder{h.Handler.WithGroup(name), h.warnings, h.attrs}
}
