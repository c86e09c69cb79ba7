package kafkatools

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/command/produce"
)

const (
	// The flags from sync on only tune Java's client. gregor chooses its own batches, and waits for all of them.
	producerFlags = `bootstrap-server|broker-list= command-config|producer.config= command-property|producer-property*
		topic= reader-property|property* request-required-acks= compression-codec? max-block-ms= zookeeper!
		sync batch-size* timeout* request-timeout-ms* message-send-max-retries* retry-backoff-ms*`

	maxLineBytes = 64 << 20
)

func (c *call) produce(ctx context.Context) error {
	if c.get("topic") == "" {
		return errors.New("--topic NAME is missing")
	}
	c.client = javaClient{id: "console-producer", decisive: producerKeys}
	format, err := newLineFormat(c.properties("reader-property"))
	if err = cmp.Or(err, c.configure()); err != nil {
		return err
	}
	settings, err := c.producerSettings()
	limit, errLimit := strconv.Atoi(c.settings.take("max.request.size", strconv.Itoa(math.MaxInt)))
	if errLimit != nil {
		return errors.New("max.request.size must be a number of bytes")
	}
	if err != nil {
		return err
	}
	if err := c.awaitBrokers(ctx, 1); err != nil {
		return err
	}
	sender, err := produce.NewSender(ctx, &c.Connection, settings)
	if err != nil {
		return err
	}
	err = c.sendLines(sender, format, limit)
	return cmp.Or(sender.Close(), err)
}

func (c *call) producerSettings() (produce.Settings, error) {
	settings := produce.Settings{Topic: c.get("topic")}
	settings.AddFlags(c.command)
	acks := cmp.Or(c.get("request-required-acks"), c.settings.take("acks", ""), "all")
	if acks == "0" { // the exit status needs an acknowledgement
		acks = "1"
	}
	codec := cmp.Or(c.settings.take("compression.type", ""), "none")
	if c.has("compression-codec") {
		codec = cmp.Or(c.get("compression-codec"), "gzip")
	}
	if strings.EqualFold(c.settings["enable.idempotence"], "true") && acks == "1" {
		return settings, errors.New("enable.idempotence=true needs acks=all; set that, or leave out enable.idempotence")
	}
	settings.NoIdempotence = !c.settings.takeBool("enable.idempotence", true)
	if !strings.EqualFold(c.settings["partitioner.ignore.keys"], "true") {
		delete(c.settings, "partitioner.ignore.keys")
	}
	err := cmp.Or(c.command.Flags().Set("acks", acks), c.command.Flags().Set("compression", codec),
		c.limitWait("max.block.ms", c.settings.take("max.block.ms", "")), c.limitWait("--max-block-ms", c.get("max-block-ms")))
	return settings, err
}

// requestSize is the upper bound that Java's producer compares with max.request.size.
func requestSize(r *kgo.Record) int {
	const batchOverhead, recordOverhead = 61, 21
	sized := func(n int) int { return kbin.VarintLen(int32(n)) + n }
	size := batchOverhead + recordOverhead + sized(len(r.Key)) + sized(len(r.Value)) + kbin.VarintLen(int32(len(r.Headers)))
	for _, h := range r.Headers {
		size += sized(len(h.Key)) + sized(len(h.Value))
	}
	return size
}

// splitLines ends a line as Java does, at \n, \r or \r\n. It does not wait to see what follows a \r.
func splitLines() bufio.SplitFunc {
	afterReturn := false
	return func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		start := 0
		if afterReturn && len(data) > 0 && data[0] == '\n' {
			start = 1
		}
		if n := bytes.IndexAny(data[start:], "\r\n"); n >= 0 {
			afterReturn = data[start+n] == '\r'
			return start + n + 1, data[start : start+n], nil
		}
		if atEOF && len(data) > start {
			return len(data), data[start:], nil
		}
		return 0, nil, nil
	}
}

func (c *call) sendLines(sender *produce.Sender, format lineFormat, maxRequestSize int) error {
	lines := bufio.NewScanner(c.In)
	lines.Buffer(nil, maxLineBytes)
	lines.Split(splitLines())
	var r kgo.Record
	for number := 1; ; number++ {
		if c.InIsTerminal && c.OutIsTerminal {
			c.printf(">")
		}
		if !lines.Scan() {
			return lines.Err()
		}
		if err := format.parse(lines.Bytes(), &r); err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
		if size := requestSize(&r); size > maxRequestSize {
			return fmt.Errorf("line %d needs %d bytes; raise max.request.size, which is %d", number, size, maxRequestSize)
		}
		if err := sender.Send(&r, nil); err != nil {
			return err
		}
	}
}

// lineFormat says how a line holds headers, a key and a value, in that order.
type lineFormat struct {
	hasKey, hasHeaders, lenient, hasNull         bool
	afterKey, afterHeaders, afterHeaderKey, null []byte
	betweenHeaders                               *regexp.Regexp
}

func newLineFormat(p properties) (_ lineFormat, err error) {
	separator := p.take("headers.separator", ",")
	_, hasNull := p["null.marker"]
	f := lineFormat{
		hasKey:         p.takeBool("parse.key", false),
		hasHeaders:     p.takeBool("parse.headers", false),
		lenient:        p.takeBool("ignore.error", false),
		hasNull:        hasNull,
		afterKey:       []byte(p.take("key.separator", "\t")),
		afterHeaders:   []byte(p.take("headers.delimiter", "\t")),
		afterHeaderKey: []byte(p.take("headers.key.separator", ":")),
		null:           []byte(p.take("null.marker", "")),
	}
	// Many guides pass these, although Kafka's reader ignores them.
	delete(p, "key.serializer")
	delete(p, "value.serializer")
	if f.hasHeaders {
		delimiter, keySeparator := string(f.afterHeaders), string(f.afterHeaderKey)
		if delimiter == separator || delimiter == keySeparator || separator == keySeparator {
			return f, errors.New("headers.delimiter, headers.separator and headers.key.separator must differ")
		}
		f.betweenHeaders, err = separatorPattern(separator)
	}
	return f, cmp.Or(err, p.refuseRest())
}

// separatorPattern compiles headers.separator, which Kafka takes for a regular expression. One such as "|" or ".",
// which as an expression would leave no header whole, stands for itself.
func separatorPattern(separator string) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile(separator)
	switch {
	case len(separator) == 1 || (err == nil && pattern.MatchString("")):
		return regexp.Compile(regexp.QuoteMeta(separator))
	case err != nil:
		return nil, fmt.Errorf(`headers.separator is a regular expression: %w; write \ before a special character`, err)
	}
	return pattern, nil
}

func (f lineFormat) parse(line []byte, r *kgo.Record) (err error) {
	var headers, key []byte
	if f.hasHeaders {
		headers, line, err = f.cut(line, f.afterHeaders, "headers.delimiter")
	}
	if f.hasKey && err == nil {
		key, line, err = f.cut(line, f.afterKey, "key.separator")
	}
	*r = kgo.Record{Key: f.orNull(key), Value: f.orNull(line)}
	if err != nil || f.orNull(headers) == nil {
		return err
	}
	pairs := f.betweenHeaders.Split(string(headers), -1)
	for len(headers) > 0 && len(pairs) > 0 && pairs[len(pairs)-1] == "" { // Java drops empty strings at the end
		pairs = pairs[:len(pairs)-1]
	}
	for _, pair := range pairs {
		header := []byte(pair)
		name, value, err := f.cut(header, f.afterHeaderKey, "headers.key.separator")
		if err != nil {
			return err
		}
		if name == nil {
			name, value = header, nil
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(name), Value: f.orNull(value)})
	}
	return nil
}

func (f lineFormat) cut(text, separator []byte, property string) (field, rest []byte, err error) {
	if field, rest, ok := bytes.Cut(text, separator); ok {
		return field, rest, nil
	}
	if f.lenient {
		return nil, text, nil
	}
	return nil, nil, fmt.Errorf("the %s %q is missing; add it, or set the property ignore.error=true", property, separator)
}

func (f lineFormat) orNull(field []byte) []byte {
	if f.hasNull && bytes.Equal(field, f.null) {
		return nil
	}
	return field
}
