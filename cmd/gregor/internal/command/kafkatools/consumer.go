package kafkatools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/limits/backoff"
	"gregor/internal/sockerr"
)

const consumerFlags = `bootstrap-server= command-config|consumer.config= command-property|consumer-property* topic*
	include|whitelist* group= partition* offset= from-beginning max-messages= timeout-ms= isolation-level=
	formatter-property|property* formatter= key-deserializer= value-deserializer= new-consumer zookeeper!`

// consumption is what the consumer is asked to read.
type consumption struct {
	consume.Selection        // has a count of -1 for no limit
	reset             string // auto.offset.reset
	createsTopics     bool
}

func (c *call) consume(ctx context.Context) error {
	c.client = javaClient{id: "console-consumer", decisive: consumerKeys}
	format, err := c.recordFormat()
	if err = cmp.Or(err, c.configure()); err != nil {
		return err
	}
	selection, err := c.selection()
	ms, errTimeout := c.number("timeout-ms", 32)
	if err = cmp.Or(err, errTimeout); err != nil {
		return err
	}
	idle := time.Duration(math.MaxInt64)
	if ms >= 0 {
		idle = time.Duration(ms) * time.Millisecond
	}
	if err := c.awaitBrokers(ctx, 1); err != nil {
		return err
	}
	ctx, stop := terminal.OnInterrupt(ctx)
	defer stop()
	var count int
	if selection.Count > 0 || selection.Count == -1 {
		selection.Count = max(selection.Count, 0)
		count, err = c.printRecords(ctx, selection, format, idle)
	}
	fmt.Fprintf(c.Err, "Processed a total of %d messages\n", count)
	if errors.Is(err, sockerr.ClosedPipe) {
		return nil
	}
	return err
}

func (c *call) selection() (s consumption, err error) {
	isolation := cmp.Or(c.get("isolation-level"), c.settings.take("isolation.level", ""), "read_uncommitted")
	s.Uncommitted = isolation == "read_uncommitted"
	if !s.Uncommitted && isolation != "read_committed" {
		return s, fmt.Errorf("the isolation level %q must be read_committed or read_uncommitted", isolation)
	}
	s.Partitions = c.all("partition")
	s.reset = strings.ToLower(c.settings.take("auto.offset.reset", ""))
	s.createsTopics = c.settings.takeBool("allow.auto.create.topics", true)
	if err := cmp.Or(c.selectGroup(&s.Selection), c.selectTopics(&s.Selection)); err != nil {
		return s, err
	}
	if s.From, err = c.startPosition(s.reset); err != nil {
		return s, err
	}
	s.Count, err = c.number("max-messages", 32)
	return s, cmp.Or(err, c.exclude("offset", "from-beginning"))
}

func (c *call) selectTopics(s *consume.Selection) error {
	if _, err := c.oneOf("topic", "include"); err != nil {
		return err
	}
	s.Topics = c.all("topic")
	wantsInternal := !c.settings.takeBool("exclude.internal.topics", true)
	for _, expression := range c.all("include") {
		pattern, err := namePattern(expression)
		if err != nil {
			return err
		}
		internal := []string{"__consumer_offsets", "__transaction_state", "__share_group_state"}
		if wantsInternal && slices.ContainsFunc(internal, pattern.MatchString) {
			return unsupportedError("exclude.internal.topics=false with --include; name an internal topic with --topic")
		}
		s.Patterns = append(s.Patterns, pattern)
	}
	return nil
}

func (c *call) startPosition(reset string) (changes.Position, error) {
	text := cmp.Or(reset, "latest")
	if c.has("partition") { // Kafka seeks, so auto.offset.reset counts only for an offset outside the log
		text = strings.ToLower(cmp.Or(c.get("offset"), "latest"))
		if reset == "earliest" && !c.has("offset") && !c.has("from-beginning") {
			c.Warnf("--partition reads from the end despite auto.offset.reset=earliest, unless you add --from-beginning")
		}
	}
	switch {
	case c.has("offset") && !c.has("partition"):
		return changes.Position{}, errors.New("--offset needs --partition")
	case c.has("from-beginning") && reset != "" && reset != "earliest":
		return changes.Position{}, fmt.Errorf("--from-beginning contradicts auto.offset.reset=%s; leave one out", reset)
	case text == "earliest" || c.has("from-beginning"):
		return changes.Position{}, nil
	case text == "latest":
		return changes.End(), nil
	case !c.has("offset"):
		return changes.Position{}, unsupportedError("auto.offset.reset=" + text + "; use earliest or latest")
	}
	if n, err := c.number("offset", 64); err == nil && n >= 0 {
		return changes.AtOffset(n), nil
	}
	return changes.Position{}, fmt.Errorf("--offset %q must be earliest, latest or an offset", c.get("offset"))
}

// resetOffset applies auto.offset.reset to an --offset outside the log. The reader would take the nearer end.
func (c *call) resetOffset(ctx context.Context, client *kgo.Client, s *consumption) error {
	offset, ok := s.From.Offset()
	if !ok || len(s.Topics) != 1 {
		return nil
	}
	ctx, cancel := c.Connection.WithTimeout(ctx)
	defer cancel()
	cluster := admin.Transport{Client: client}
	partitions, err := changes.Select(ctx, cluster, changes.Selection{s.Topics[0]: s.Partitions})
	if err == nil {
		err = changes.ReadBounds(ctx, cluster, partitions, false)
	}
	if err != nil || len(partitions) != 1 { // the reader waits for a leader, and explains other failures
		return nil
	}
	p := partitions[0]
	if p.Start <= offset && offset <= p.End {
		return nil
	}
	outside := fmt.Sprintf("--offset %d is outside %s-%d, which goes from %d to %d", offset, p.Topic, p.Partition, p.Start, p.End)
	switch s.reset {
	case "earliest":
		s.From = changes.Position{}
		c.Warnf("%s; reading from the start", outside)
	case "", "latest":
		s.From = changes.End()
		c.Warnf("%s; reading from the end, unless you set auto.offset.reset=earliest", outside)
	default:
		return fmt.Errorf("%s; choose another, or set auto.offset.reset to earliest or latest", outside)
	}
	return nil
}

// printRecords ends without an error when no record has come for the idle time.
func (c *call) printRecords(ctx context.Context, s consumption, f recordFormat, idle time.Duration) (int, error) {
	ctx, stop := terminal.OnClosedPipe(ctx, c.Out)
	defer stop()
	client, err := c.Connection.Client(ctx)
	if err != nil {
		return 0, err
	}
	exists, err := c.awaitTopics(ctx, client, &s, idle)
	if exists {
		err = c.resetOffset(ctx, client, &s)
	}
	client.Close()
	if err != nil || !exists {
		return 0, err
	}
	reader, err := consume.NewReader(ctx, &c.Connection, s.Selection, c.Err)
	if err != nil {
		return 0, err
	}
	timer := time.AfterFunc(idle, stop)
	defer timer.Stop()
	var count int
	var text []byte
	err = reader.Run(ctx, func(records []*kgo.Record) (err error) {
		timer.Stop() // a slow reader of the output does not make the topic idle
		defer timer.Reset(idle)
		text = text[:0]
		for _, r := range records {
			whole := len(text)
			if text, err = f.append(text, r); err != nil {
				text = text[:whole] // the records before this one are still printed
				err = fmt.Errorf("offset %d of %s-%d: %w", r.Offset, r.Topic, r.Partition, err)
				break
			}
			count++
		}
		if _, errWrite := c.Out.Write(text); errWrite != nil {
			return errWrite
		}
		return err
	})
	return count, err
}

// awaitTopics waits for topics that do not exist, and lets the broker create them, as Java's consumer does.
func (c *call) awaitTopics(ctx context.Context, client *kgo.Client, s *consumption, limit time.Duration) (bool, error) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	req.AllowAutoTopicCreation = s.createsTopics
	for _, name := range s.Topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	isMissing := func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode == kerr.UnknownTopicOrPartition.Code }
	began := time.Now()
	for attempt := 0; ; attempt++ {
		metadata, err := askSeeds(ctx, client, req)
		if err != nil || !slices.ContainsFunc(metadata.Topics, isMissing) {
			return err == nil, err
		}
		if attempt == 1 {
			c.Warnf("waiting for topic %s, which does not exist", strings.Join(s.Topics, " or "))
		}
		if len(s.Topics) == 1 && s.From == changes.End() { // all records of a new topic come after the start
			s.From = changes.Position{}
		}
		if time.Since(began) >= limit || backoff.Sleep(ctx, retryInterval) != nil {
			return false, nil
		}
	}
}
