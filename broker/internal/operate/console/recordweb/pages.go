package recordweb

import (
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/internal/keyhash"
	"gregor/internal/protocol"
	"gregor/internal/schema"
)

const (
	// The bytes that the page shows of each field in a list, and of a record by itself.
	listCut, singleCut = 8 << 10, 256 << 10
	// pageBytes limits all records of the page. Coloured JSON can be thirty times as large.
	pageBytes = 512 << 10
	// maxPartitionChoices is the number of partitions up to which they are chosen from a list.
	maxPartitionChoices = 200
)

type pages struct{ templates *ui.Templates }

func newPages() pages {
	return pages{ui.NewTemplates(files, template.FuncMap{
		"oneLine":      oneLine,
		"preview":      func(f protocol.Field) string { return oneLine(previewBytes, f) },
		"partitioners": keyhash.All,
		"formatValue":  formatValue,
		"showHeader":   showHeader,
		"shownField":   shownField,
		"subjectURL":   ui.SubjectURL,
		"schemaType":   func(t string) string { return ui.SchemaType(schema.Type(t)) },
	})}
}

// screen is the data of records.html.
type screen struct {
	Topic       string
	Summary     *summary // nil unless the topic has just been opened
	Format      string
	Rows        []row
	Gaps        protocol.Gaps
	Partitions  int              // 0 if unknown
	Page        *recordview.Page // set after a read
	Found       *matches         // set after a search
	Latest      bool
	IgnoreCase  bool
	Conditions  url.Values // of the search, without empty ones
	Nearest     string     // the offset to offer instead of one outside the log
	TailURL     string
	TailFrom    string // the position after Rows, if new records belong on top of them
	Form        produceForm
	Order       string // of the table, for the links to other pages
	HasRegistry bool

	readOnly bool
}

// row is a record with what the template needs to show it.
type row struct {
	protocol.Record
	Time           *time.Time
	Format         string
	Alone, MaySend bool
	URL, Download  string
	SameKey        string // the search for a decoded key by its bytes, which can use the index
}

// partitionField is the argument of the template "partition field".
type partitionField struct {
	Name, Value, Any string
	Choices          []string // empty if there are too many
}

// PartitionField returns a field in which one partition is chosen, or the option anyLabel.
func (s *screen) PartitionField(name, value, anyLabel string) partitionField {
	field := partitionField{Name: name, Value: value, Any: anyLabel}
	for n := 0; n < s.Partitions && s.Partitions <= maxPartitionChoices; n++ {
		field.Choices = append(field.Choices, strconv.Itoa(n))
	}
	return field
}

// Inputs returns the values of the form's inputs for one kind of condition: those given, or else one blank.
func (s *screen) Inputs(name string) []string {
	if s.Conditions.Has(name) {
		return s.Conditions[name]
	}
	return []string{""}
}

// InputsAndBlank is Inputs with room to add a condition.
func (s *screen) InputsAndBlank(name string) []string {
	return slices.Concat(s.Conditions[name], []string{""})
}

func (p pages) show(w http.ResponseWriter, r *web.Request) error {
	return p.render(w, r, produceForm{}, nil)
}

// render shows the records that the URL asks for. If they cannot be read, the page still has its forms, because the
// fix may be in one of them, and a user may be allowed to write only.
func (p pages) render(w http.ResponseWriter, r *web.Request, form produceForm, refused error) error {
	s := &screen{Topic: r.Name("topic"), Form: form, Conditions: filledIn(conditionsOf(r)), readOnly: r.ReadOnly}
	// A search reports it if these are not valid.
	s.Latest, _ = r.Bool("latest")
	s.IgnoreCase, _ = r.Bool("ignore_case")
	err := r.Reserve(readMemory)
	if err == nil {
		err = s.loadWithSummary(r)
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) && r.Param("partition") == "" {
		return err
	}
	if outside, ok := errors.AsType[*recordview.OutOfRange](err); ok {
		s.Nearest = strconv.FormatInt(outside.Nearest, 10)
	}
	err = cmp.Or(err, s.prepareForm(r))
	page := ui.TopicPage(s.Topic, ui.RecordsTab)
	page.Script, page.Silent, page.Data = assets+"records.js", s.Gaps.Silent, s
	if s.Summary != nil {
		page.Silent = relay.JoinUnreachable(page.Silent, s.Summary.Topic.Silent, s.Summary.Groups.Silent)
	}
	if refused != nil {
		err = refused
	}
	if err != nil {
		problem := web.ProblemOf(err)
		page.Problem, page.Status = problem.Detail, problem.Status
	}
	return p.templates.Render(w, r, "records.html", page)
}

// loadWithSummary asks for both at once, so that a broker that hangs delays the page only once.
func (s *screen) loadWithSummary(r *web.Request) error {
	var recordsErr, summaryErr error // neither ends the other: a user may describe a topic, and not read it
	_ = relay.Together(
		func() error { recordsErr = s.load(r); return nil },
		func() error {
			if wantsSummary(r) {
				s.Summary, summaryErr = readSummary(r)
			}
			return nil
		},
	)
	return cmp.Or(recordsErr, summaryErr)
}

func (s *screen) load(r *web.Request) (err error) {
	if s.Format, err = choice(r, "format", autoFormat, textFormat, hexFormat); err != nil {
		return err
	}
	d := defaults{limit: 50, cut: listCut, pageBytes: pageBytes, orders: []string{"newest", "oldest"}}
	d.decode, d.keyAsShown = s.Format == autoFormat, true
	if r.Param("limit") == "1" {
		d.cut = singleCut
	}
	if r.Param("max_field_bytes") != "" {
		return web.BadRequest("max_field_bytes belongs to the API; download a value to see all of it")
	}
	q, err := queryOf(r, d)
	if err != nil {
		return err
	}
	switch {
	case len(s.Conditions) > 0:
		return s.search(r, q, d)
	case s.Latest:
		return errNoSearch()
	}
	return s.read(r, q)
}

// read loads a page. The links "Older" and "Newer" decide the direction of reading, and "order" that of the table. From an
// offset or a time it reads forward, and by default shows that position on top.
func (s *screen) read(r *web.Request, q recordview.Query) (err error) {
	s.Order = r.Param("order")
	if q.Offset != nil || !q.Time.IsZero() {
		s.Order, q.NewestFirst = cmp.Or(s.Order, "oldest"), false
	}
	newestOnTop := s.Order != "oldest"
	if older, newer := r.Param("older"), r.Param("newer"); older != "" {
		q.From, err = recordview.ParseCursor(older)
		q.NewestFirst = true
	} else if newer != "" {
		q.From, err = recordview.ParseCursor(newer)
		q.NewestFirst = false
	}
	if err != nil {
		return err
	}
	page, err := recordview.Read(r.Context(), r.Caller, q)
	if err != nil {
		return err
	}
	if q.NewestFirst != newestOnTop {
		slices.Reverse(page.Records)
	}
	s.Page, s.Gaps, s.Partitions = &page, page.Gaps, page.Partitions
	s.setRows(q, page.Records)

	query := keptParams(r, "partition", "isolation")
	query.Set("max_field_bytes", strconv.Itoa(previewBytes))
	query.Set("decode", strconv.FormatBool(q.Decode))
	s.TailURL = apiURL(s.Topic) + "/tail?" + query.Encode()
	if newestOnTop && !page.HasNewer {
		s.TailFrom = page.Newer.String()
	}
	return nil
}

func keptParams(r *web.Request, names ...string) url.Values {
	kept := url.Values{}
	for _, name := range names {
		if value := r.Param(name); value != "" {
			kept.Set(name, value)
		}
	}
	return kept
}

func (s *screen) setRows(q recordview.Query, records []protocol.Record) {
	for _, record := range records {
		link := fmt.Sprintf("%s?partition=%d&offset=%d&limit=1", ui.TopicURL(s.Topic), record.Partition, record.Offset)
		if q.Uncommitted {
			link += "&isolation=read_uncommitted"
		}
		var sameKey string
		if record.DecodedKey != nil && record.Key.Size > 0 && !record.Key.Cut() {
			sameKey = fmt.Sprintf("%s?key_encoding=hex&key=%x", ui.TopicURL(s.Topic), record.Key.Data)
		}
		s.Rows = append(s.Rows, row{
			Record: record, Time: timeOf(record.Timestamp), Format: s.Format, Alone: q.Limit == 1, URL: link,
			Download: valueURL(q.Source, record.Partition, strconv.FormatInt(record.Offset, 10)), SameKey: sameKey,
			MaySend: !s.readOnly,
		})
	}
}
