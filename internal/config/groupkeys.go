package config

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
)

// groupOwnKeys are those of one group. The classic protocol has none.
func groupOwnKeys() []key {
	return slices.Concat(
		memberKeys("consumer"), memberKeys("share"), deliveryKeys(), gregorGroupKeys(), memberKeys("streams"), taskKeys())
}

// inherited returns a group's key whose default is the broker's group.NAME.
func inherited(name string, r rule, doc string) key {
	k := brokerCatalog().byName["group."+name]
	return key{name: name, typ: k.typ, rule: r, from: same(k.name), hidden: k.hidden, doc: doc}
}

func memberKeys(kind string) []key {
	offload := inherited(kind+".assignor.offload.enable", nil, "No effect: "+noOffload+".")
	offload.idle = noOffload
	return []key{
		inherited(kind+".session.timeout.ms", atLeast(1),
			"Milliseconds without a heartbeat after which a member of a "+kind+" group is removed."),
		inherited(kind+".heartbeat.interval.ms", atLeast(1),
			"Milliseconds between the heartbeats of a "+kind+" group's members."),
		inherited(kind+".assignment.interval.ms", atLeast(0),
			"Shortest time in milliseconds between two computations of a "+kind+" group's assignment."),
		offload,
	}
}

// deliveryKeys say how a share group gets its records.
func deliveryKeys() []key {
	return []key{
		inherited("share.record.lock.duration.ms", atLeast(1000),
			"Milliseconds that a member has to acknowledge a record before it is delivered again."),
		inherited("share.delivery.count.limit", atLeast(2), "Deliveries of a record after which the group gives it up."),
		inherited("share.partition.max.record.locks", atLeast(100),
			"Records of a partition that may be in flight, counted from the oldest unfinished one."),
		{name: "share.auto.offset.reset", typ: String, def: "latest", rule: offsetReset{},
			doc: "Where a share group starts in a topic: earliest, latest, or a time ago, such as by_duration:PT1H."},
		{name: "share.isolation.level", typ: String, def: "read_uncommitted",
			rule: oneOf{"read_committed", "read_uncommitted"},
			doc:  "With read_committed, a share group gets no records of open or aborted transactions."},
		{name: "share.renew.acknowledge.enable", typ: Boolean, def: "true",
			doc: "Whether a member may renew the lock of a record."},
		{name: "errors.deadletterqueue.topic.name", typ: String, def: "",
			doc: "Topic for the records that a share group rejects or gives up. Empty for none."},
		{name: "errors.deadletterqueue.copy.record.enable", typ: Boolean, def: "false",
			doc: "Whether a dead letter has the key, value and headers of its record, or only headers that point to it."},
	}
}

// gregorGroupKeys are gregor's own. Package groupconfig reads them.
func gregorGroupKeys() []key {
	upToAnHour := between{0, 3_600_000}
	return []key{
		{name: "gregor.share.backoff.ms", typ: Long, def: "0", hidden: true, rule: upToAnHour,
			doc: "Milliseconds that a released record waits before it is delivered again."},
		{name: "gregor.share.backoff.max.ms", typ: Long, def: "0", hidden: true, rule: upToAnHour,
			doc: "If this is more than gregor.share.backoff.ms, the wait doubles with each delivery up to this value."},
		{name: "gregor.warnings.enable", typ: Boolean, def: "true", hidden: true,
			doc: "Whether health checks and alerts cover the group."},
	}
}

// offsetReset is the rule for share.auto.offset.reset.
type offsetReset struct{}

// isoDuration matches what Java's Duration.parse takes, but for signs. It captures days, hours, minutes and seconds.
var isoDuration = regexp.MustCompile(`(?i)^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d{0,9})?)S)?)?$`)

func (offsetReset) problem(v any) (string, string) {
	text := format(v)
	duration, isDuration := strings.CutPrefix(text, "by_duration:")
	ok := text == "earliest" || text == "latest"
	if isDuration {
		last := duration[max(0, len(duration)-1):]
		ok = isoDuration.MatchString(duration) && !strings.EqualFold(last, "P") && !strings.EqualFold(last, "T")
	}
	if !ok {
		return "", "Invalid value `" + text + "` for configuration share.auto.offset.reset. " +
			"The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
	}
	return "", ""
}

func (offsetReset) allowed() string { return "earliest, latest, by_duration:DURATION" }

// ValidateGroup checks the keys of a group by themselves and with the broker's limits. The error is a *ResourceError.
func (s *Server) ValidateGroup(own map[string]string) error {
	c := groupCatalog()
	names := slices.Sorted(maps.Keys(own))
	for _, name := range names {
		if c.byName[name] == nil {
			return &ResourceError{Key: name, text: "Unknown group config name: " + name}
		}
	}
	for _, name := range names {
		if _, err := resourceValue(c, own, name); err != nil {
			return err
		}
	}
	if err := s.groupNames(own); err != nil {
		return err
	}
	for _, name := range groupLimited() {
		if text, ok := own[name]; ok {
			if err := s.groupLimit(name, text); err != nil {
				return err
			}
		}
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		heartbeat, session := kind+".heartbeat.interval.ms", kind+".session.timeout.ms"
		h, _ := s.topicValue(c.byName[heartbeat], own).(int64)
		t, _ := s.topicValue(c.byName[session], own).(int64)
		if h >= t {
			return &ResourceError{Key: session, text: session + " must be greater than " + heartbeat}
		}
	}
	return nil
}

// groupNames checks the keys that name things.
func (s *Server) groupNames(own map[string]string) error {
	const assignor, letters = "streams.assignor.name", "errors.deadletterqueue.topic.name"
	tags := rackAwareTagsKey
	known := s.list("group.streams.assignors")
	if name, ok := own[assignor]; ok && !slices.Contains(known, strings.TrimSpace(name)) {
		return &ResourceError{Key: assignor, text: fmt.Sprintf("%s '%s' is not a registered task assignor. Registered assignors are: [%s].",
			assignor, strings.TrimSpace(name), strings.Join(known, ", "))}
	}
	if list := splitList(strings.TrimSpace(own[tags])); len(distinct(list)) < len(list) {
		return &ResourceError{Key: tags, text: tags + " must not contain duplicate tag keys."}
	} else if len(list) > 1 && slices.Contains(list, "") {
		return &ResourceError{Key: tags, text: "Configuration '" + tags + "' values must not be empty."}
	}
	if strings.HasPrefix(strings.TrimSpace(own[letters]), "__") {
		return &ResourceError{Key: letters, text: letters + ": DLQ topic name must not start with '__'"}
	}
	return nil
}

// groupLimited are the keys with limits that the broker sets, in the order in which Kafka checks them.
func groupLimited() []string {
	return []string{
		"consumer.session.timeout.ms", "consumer.heartbeat.interval.ms", "consumer.assignment.interval.ms",
		"share.session.timeout.ms", "share.heartbeat.interval.ms", "share.assignment.interval.ms", "share.record.lock.duration.ms",
		"share.delivery.count.limit", "share.partition.max.record.locks",
		"streams.session.timeout.ms", "streams.heartbeat.interval.ms", "streams.assignment.interval.ms",
		standbyReplicasKey, warmupReplicasKey, taskOffsetIntervalKey,
	}
}

// groupLimit checks a key of a group against the broker's group.KIND.min.X and group.KIND.max.X.
func (s *Server) groupLimit(name, text string) error {
	v, _, _ := groupCatalog().byName[name].parse(text)
	n, _ := v.(int64)
	switch low, high := s.groupLimits(name); {
	case low <= n && n <= high:
		return nil
	case low == math.MinInt64:
		return &ResourceError{Key: name, text: fmt.Sprintf("%s must be less than or equal to %d", name, high)}
	case high == math.MaxInt64:
		return &ResourceError{Key: name, text: fmt.Sprintf("%s must be greater than or equal to %d", name, low)}
	default:
		return &ResourceError{Key: name, text: fmt.Sprintf("%s must be in the range %d to %d inclusive.", name, low, high)}
	}
}

// DescribeGroup returns the entries of a group with the given keys of its own, sorted by name: those named, or all for nil names.
func (s *Server) DescribeGroup(own map[string]string, names []string) []Entry {
	entries := s.describeOwn(groupCatalog(), SourceGroup, own, names)
	for i := range entries {
		// Kafka lists a group's own default, which it does not for topics.
		if k := groupCatalog().byName[entries[i].Name]; len(k.from) == 0 {
			entries[i].Synonyms = append(entries[i].Synonyms, Synonym{Name: k.name, Value: &k.def, Source: SourceDefault})
		}
	}
	return entries
}
