package adopt

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"gregor/broker/internal/core/controller"
)

var errTruncated = errors.New("the file ends in the middle of a description, so settings may be missing; " +
	"save the tool's output again, or end the line with a line break if it is complete")

// toolPatterns match the lines that Kafka's tools print, after white space has been reduced to single spaces.
type toolPatterns struct {
	topic, partition            *regexp.Regexp // kafka-topics.sh
	topicHeading, brokerHeading *regexp.Regexp // kafka-configs.sh
	color                       *regexp.Regexp // terminal escape sequences
	noise, logDetail, failure   *regexp.Regexp
}

func newToolPatterns() toolPatterns {
	const logPrefix = `(?:\[[^\]]*\] |\d[\d:.,TZ+/-]* )+` // time and thread
	anyOf := func(patterns ...string) *regexp.Regexp {
		return regexp.MustCompile(`^(?:` + strings.Join(patterns, "|") + `)`)
	}
	return toolPatterns{
		// Old versions print no space after the colons and no topic id.
		topic: regexp.MustCompile(`^Topic: ?(\S+)(?: TopicId: ?(\S*))? ?PartitionCount: ?(\S+)` +
			`(?: ReplicationFactor: ?\d+)? Configs: ?(.*?)(?: ?MarkedForDeletion: ?\w+)?$`),
		partition: regexp.MustCompile(`^Topic: ?(\S+) Partition: ?\d+[^=]*$`),
		// With --zookeeper the settings follow on the same line; otherwise each has a line below the heading.
		topicHeading: regexp.MustCompile(`^(?:Dynamic c|All c|C)onfigs for (?:topic '?|topics:)([\w.-]+)'? are:? ?(.*)$`),
		brokerHeading: regexp.MustCompile(`^(?:Dynamic c|Default c|C)onfigs for ` +
			`(?:brokers? '?(\d+)'?|brokers in the cluster|default brokers?|brokers '<default>') are:? ?(.*)$`),
		color: regexp.MustCompile(`\x1b\[[\d;]*[mK]`),
		noise: anyOf(
			`SLF4J(?:\(\w\))?:`, `log4j:`, `\w+ Status(?:Logger|ConsoleListener) `, logPrefix+`main [A-Z]+ `,
			logPrefix+`\[?(?:TRACE|DEBUG|INFO|WARN)\b`,
			`(?:WARNING|Warning|NOTE|DEPRECATED): `, `Use --bootstrap-server `, `To use a Log4j `, `You can also use the `,
			`Picked up \w+:`, `(?:OpenJDK|Java HotSpot).* warning:`, `\[[\d.,]+s\]\[`, `e?grep: warning:`,
			`Defaulted container "`, // kubectl exec
		),
		logDetail: anyOf(`[a-z][\w.]* =(?: |$)`, `\([\w.$]+\)$`),
		failure:   anyOf(`Error while executing `, `Error: `, `Exception in thread `, logPrefix+`\[?(?:ERROR|FATAL)\b`),
	}
}

// parseToolLine reads a line that one of Kafka's tools printed. It reports false for any other line.
func (p *configParser) parseToolLine(text string) (bool, error) {
	if m := p.tools.partition.FindStringSubmatch(text); m != nil {
		if _, ok := p.Described[m[1]]; !ok {
			return true, fmt.Errorf("topic %s has partitions but no line with PartitionCount and Configs before them; "+
				"save the whole output of kafka-topics.sh --describe", m[1])
		}
		return true, nil
	}
	if m := p.tools.topic.FindStringSubmatch(text); m != nil {
		return true, p.parseTopic(m[1], m[2], m[3], m[4])
	}
	if m := p.tools.topicHeading.FindStringSubmatch(text); m != nil {
		p.withDefaults = strings.HasPrefix(text, "All ")
		return true, p.startSection(p.topicSetter(m[1]), m[2])
	}
	if m := p.tools.brokerHeading.FindStringSubmatch(text); m != nil {
		p.withDefaults = false
		return true, p.startSection(p.brokerSetter(m[1]), m[2])
	}
	switch {
	case p.logging && p.tools.logDetail.MatchString(text):
		return true, nil
	case p.tools.noise.MatchString(text):
		p.logging = strings.HasSuffix(text, " values:")
		return true, nil
	case p.tools.failure.MatchString(text):
		return true, fmt.Errorf("the tool failed with %.200q; run it again while Kafka is running", text)
	}
	p.logging = false
	if p.section != nil && p.startsWithKey(text) {
		return true, p.parseEntry(text)
	}
	return false, nil
}

// parseTopic reads the fields of a topic's first line from kafka-topics.sh.
func (p *configParser) parseTopic(topic, id, partitions, list string) error {
	p.section, p.logging = nil, false
	n, err := strconv.ParseInt(partitions, 10, 32)
	if err != nil || n < 1 || n > maxPartitions {
		return fmt.Errorf("topic %s: PartitionCount is %.20q; it must be from 1 to %d", topic, partitions, maxPartitions)
	}
	d := Described{Partitions: int32(n)}
	if id != "" {
		if d.ID, err = controller.ParseID(id); err != nil {
			return fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	if p.unterminated {
		return errTruncated
	}
	p.Described[topic] = d
	return p.parseList(list, p.topicSetter(topic))
}

func (p *configParser) startSection(set setter, list string) error {
	if p.unterminated && list != "" {
		return errTruncated
	}
	p.section, p.logging = set, false
	return p.parseList(list, set)
}

// parseEntry reads "key=value sensitive=false synonyms={SOURCE:key=value, ...}".
func (p *configParser) parseEntry(text string) error {
	setting, details, hasDetails := strings.Cut(text, " sensitive=")
	if !strings.HasSuffix(text, "}") && (hasDetails || p.unterminated) {
		return fmt.Errorf("%.200q is cut short or wrapped; redirect the output of kafka-configs.sh to the file", text)
	}
	if p.withDefaults && isKafkaDefault(setting, details) {
		return nil
	}
	return p.parseList(setting, p.section)
}

// isKafkaDefault reports whether nobody configured an entry of kafka-configs.sh --all. Such entries must not become
// topic settings: Kafka's default for flush.messages would turn off syncing.
func isKafkaDefault(setting, details string) bool {
	if strings.HasSuffix(details, "synonyms={}") {
		// Kafka names no source for a value that it derives from log.retention.hours or log.retention.minutes.
		return !strings.HasPrefix(setting, "retention.ms=") || setting == "retention.ms=604800000"
	}
	return strings.Contains(details, "synonyms={DEFAULT_CONFIG:")
}
